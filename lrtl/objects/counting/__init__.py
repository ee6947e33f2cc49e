"""Link the foreground of a fixed camera by counting its individuals over the whole clip.

1. `patches` stores each frame's foreground with its contrast. `bodies` keeps the pixels that
   contrast most. That cuts off legs and shadows, so that most blobs are one individual.
2. `tracklets` follows each blob until it meets another, and links the ends of these tracklets into
   a `graph`. `evidence` rates whether each shows an individual.
3. `counts` lets individuals `flow` through the graph. Entries and exits have a cost, so a blob
   holds as many as come into it or out of it. Ghosts and reflections hold none.
4. `following` decides who goes where, by position and `appearance`.
5. `contact` cuts a shared blob into ellipses, and gives every individual its whole region.

`clip` drives these steps. Points are complex numbers x + iy. A blob's side is the square root of
its area, and its size is that area in individuals.
"""
