"""Small programs of a researcher, which run with any release of lrtl and import no other test.

A program's `CASES` maps names to functions that return arrays by name. Add a case when a release
adds an interface. Never change one: the releases have recorded what it gave.
"""
