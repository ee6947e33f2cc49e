"""Short synthetic videos that resemble recordings, with the mask of their moving objects."""
