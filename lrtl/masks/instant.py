"""Forwarder to the new location."""

from dataclasses import replace

from lrtl.inference import proposer, streaming  # forwarder

Moving = streaming.FrameResult
RUN, RESTS, FEWEST = proposer.BUNDLED_RUN, 20, 40


def find_foreground(frames, flow, merge, gap, cores, clock, bars, encoder):
    """See `StreamingSegmenter`."""
    merge = replace(merge, still=0.0, outlines="appearance", refinement_weights=encoder)
    return streaming.StreamingSegmenter(flow, merge, gap).segment(frames, cores, clock, bars)
