"""When something moves in a video, apart from its cuts, its light and its camera's shake."""
