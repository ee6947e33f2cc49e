"""Loading runs, running networks, and the two drivers of post-processing."""
