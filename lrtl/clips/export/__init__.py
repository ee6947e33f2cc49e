"""`lrtl export`: masks and frames in the formats of other tools; see docs/export.md."""
