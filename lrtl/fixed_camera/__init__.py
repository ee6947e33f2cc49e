"""Find the foreground of the intervals of a shot in which the camera stands.

`stretches` finds those intervals. Each gets one of three methods:

- `arena` finds plain animals by their contrast with the empty scene, without flow or a network.
- `background` combines a background model with the motion masks.
- `network` applies the network for fixed cameras that a run has trained.
"""
