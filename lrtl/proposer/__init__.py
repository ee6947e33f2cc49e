"""The proposers: our own small networks that find independent motion in RGB and optical flow.

`flow_unet` compares a frame with its neighbours, and `gaps_net` with frames at three gaps. Both are
pretrained on synthetic scenes and bundled. Start at `inference.py`.
"""
