"""A user's videos: finding them, their shots, the output folder, the viewer and exports."""
