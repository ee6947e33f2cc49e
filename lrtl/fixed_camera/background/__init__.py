"""Background subtraction, which adds evidence to the motion masks of a fixed camera.

1. Up to 24 frames from the whole stretch are aligned and matched in exposure, at no more than 360 x
   640 pixels.
2. The background is their median where no motion mask covers them. An object that rests is removed
   from it by its outline. After 200 frames, the next window updates the background around the
   objects.
3. A changed pixel is foreground if a motion mask covers it, or if its colour is not in the
   background nearby.
4. A change is lighting if it keeps the hue, and either keeps the texture or ends at an edge of
   the scene.
5. The motion mask fills gaps, and decides alone where the background was never seen. It is ignored
   where the flow only sways, and where it lingers on a plain floor.
6. A large blob takes the shape of its motion mask if their IoU exceeds 0.7, or 0.25 with
   `--refine`. This removes many shadows.
7. `trust` drops blobs among the model's errors, and keeps objects that rest in the background.

In a long stretch, the proposer runs on key frames only. The changed pixels near its masks pass
through the boundary step, and serve as the motion masks of all frames. Their IoU in step 6 is 0.5.
"""
