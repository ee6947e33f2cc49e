"""Find the animals of an arena by their contrast with the empty scene, without flow or a network.

An arena is a stretch of a fixed camera in which plain dark or pale animals are always in view.

1. `light` turns frames into logarithmic brightness, and cancels smooth changes of the light.
   `shake` aligns them, if the camera needs that, and `clocks` covers a timestamp.
2. `fitting` estimates the empty scene from samples, and the contrast and size of the animals.
   `bars` joins their pieces under a lid. `kinds` adds animals and parts of another contrast or
   size, and `still` those that hardly or never move.
3. `evidence` measures the flaws of that model, by which `fixed_camera.choice` compares candidates.
4. `model` thresholds each frame, and `visitors` adds bodies of no kind. `masks` lets the scene
   follow slow changes.

`survey` drives steps 1 to 3, at the resolution that the animals need.
"""
