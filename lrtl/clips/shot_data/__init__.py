"""The stored results of a shot: masks, measurements, times and repairs."""
