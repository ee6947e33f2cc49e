"""A contract for import-linter, whose wildcards cannot match a part of a name."""

from importlinter import Contract, ContractCheck, output


class TestFilesAreLeaves(Contract):
    """Nothing imports a module whose name begins with `test_`."""

    def check(self, graph, verbose):
        tests = (name for name in graph.modules if name.rpartition(".")[2].startswith("test_"))
        found = [(a, b) for b in tests for a in graph.find_modules_that_directly_import(b)]
        return ContractCheck(kept=not found, metadata={"imports": sorted(found)})

    def render_broken_contract(self, check):
        for importer, imported in check.metadata["imports"]:
            output.print_error(f"{importer} imports {imported}; move that code to a helper")
