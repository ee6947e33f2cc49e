"""The tracker `long_flow`, which links key frames by flow and finds lost points by features."""
