# The defaults that version 0.8.0 replaced. lrtl/settings/releases.py describes these files.

settings:
  complete_stores: true
