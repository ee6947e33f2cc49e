"""`lrtl track`: query points, their tracks through the shots of a clip, and the output files."""
