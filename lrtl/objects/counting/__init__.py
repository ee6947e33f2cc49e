"""Link the foreground of a fixed camera by counting its individuals over the whole clip.

1. `bodies` keeps the pixels of each region that contrast most with its surroundings. That cuts off
   legs and shadows, so that most blobs are one individual.
2. `runs` follows each blob until it meets another, and keeps only a summary of that run.
3. `counts` lets individuals flow through the runs. They appear and vanish only at a cost, so a blob
   holds as many as come into it or out of it. Ghosts and reflections hold none.
4. `following` decides who goes where, by position and by the appearance from `looks`.
5. `contact` cuts a shared blob into ellipses, and gives every individual its whole region.

`clip` drives these steps. Points are complex numbers x + iy.
"""
