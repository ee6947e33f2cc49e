"""Our inference of CoTracker2 (Karaev et al., ECCV 2024), on the published model's parameters.

`network` slides windows over encoded frames, `correlation` looks up each point's surroundings, and
`transformer` updates all points together. The published forward pass is the tests' reference.
"""
