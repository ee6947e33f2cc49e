"""Segment and track the objects of motion masks with SAM 2.1.

1. The masks so far are linked into objects. In every 24 frames, the mask that agrees best with the
   proposer is a prompt. Point tracks weight the masks that SAM 2.1 proposes for it.
2. SAM 2.1 (Hiera-T) follows each object forward and backward from its best prompt, in a crop around
   it. It remembers two prompts and two recent frames, however long the clip is.
3. Crops have 448 x 448 pixels, and flow interpolates between every third frame. Where the shape
   changes quickly, every frame is segmented. `merge.tracking_side` and `merge.tracking_stride`
   change this; the device does not.
4. A mask that overlaps neither the motion mask nor the previous mask is a jump, and the motion mask
   replaces it.
5. A lost object is looked for during nine frames, unless it has left the frame.
6. A new motion object takes the id of one of the last eight lost ones if SAM 2.1 recognises it, if
   it did not enter from outside, and if the lost one could have moved there.
7. Clear motion regions away from all tracked objects stay foreground, however brief they are.
"""
