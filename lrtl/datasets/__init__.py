"""Data sets, each a module, known by `registry`, and the common `layout` in which all end."""
