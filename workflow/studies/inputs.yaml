# Side study: other optical flow, and networks from another run or dataset.
# The rows with RAFT-large and SegTrackv2 are untested on real data.

experiments:
  # These run the same proposer on other optical flow.
  proposals_dis: {of: proposals, flow: dis}
  proposals_raft_small: {of: proposals, flow: raft_small}
  proposals_raft_refined: {of: proposals, flow: raft_refined}
  proposals_raft_large: {of: proposals, flow: raft_large}
  # This starts from the weights of flow_only.
  flow_first: {start: flow_only}
  # This applies the network trained on DAVIS to another dataset.
  from_davis: {of: lrtl, trained_on: davis}

paper_tables:
  transfer:
    datasets: [segtrackv2]
    rows: {trained on itself: lrtl, flow alone first: flow_first, trained on DAVIS: from_davis}
  proposers:
    datasets: [davis]
    rows:
      DIS: proposals_dis
      RAFT-small: proposals_raft_small
      RAFT-small, refined: proposals_raft_refined
      RAFT: proposals_raft_large
