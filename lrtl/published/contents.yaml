# The tables and figures of each paper, in its order; see contents.py for the keys.

lrtl:
  title: Learning segmentation from point trajectories
  experiment: lrtl
  parts:
    - label: Figure 3
      caption: The trajectory loss of ground-truth masks of MOVi-F under growing corruption
      file: pictures/movi_feasibility.png
      dataset: movi
    - label: Table 1
      caption: Segmentation of MOVi-F from ground-truth trajectories
      file: tables/lrtl_table1.md
      note: >-
        The paper states neither its videos nor the width, batch, rank and learning rate. Ground
        truth chooses each baseline's number of clusters, as in the paper.
    - {label: Table 2, caption: Comparison with other methods, table: lrtl_table2}
    - label: Table 3
      caption: Alternatives to the trajectory loss
      table: lrtl_table3
      note: The paper gives no weights for these losses, so they are our choice.
    - {label: Table 4, caption: The terms of the loss, table: lrtl_table4}
    - label: Table 4, in detail
      caption: The DAVIS table, with label-free scores
      file: davis_table.md
    - {label: Figure 4, caption: Masks on DAVIS-2016, table: lrtl_table4, sheet: masks, dataset: davis}
    - {label: Figure 5, caption: Masks on SegTrackv2, table: lrtl_table2, sheet: masks, dataset: segtrackv2}
    - {label: Like Figure 5, caption: Masks on FBMS-59, table: lrtl_table2, sheet: masks, dataset: fbms59}
    - {label: Table 5, caption: The rank r, table: lrtl_table5}
    - {label: Table 6, caption: The number of components k, table: lrtl_table6}
    - {label: Table 7, caption: The context length f, table: lrtl_table7}
    - label: Table 8
      caption: Point trackers
      table: lrtl_table8
      note: As in the paper, these runs have a context of 15, no adjacent frames and no EMA.
    - {label: Table 9, caption: Networks, table: lrtl_table9}
    - label: Appendix B
      caption: Inference speed
      file: tables/lrtl_speed.md
      note: The paper does not name its device. Our times leave out merging.
    - {label: Table 10, caption: Comparison with methods that use appearance alone, table: lrtl_table10}
    - label: Figures 6 to 9
      caption: The corruptions of Figure 3
      file: pictures/movi_corruptions.png
      dataset: movi

gwm:
  title: Guess What Moves
  experiment: gwm
  parts:
    - {label: Table 1, caption: Comparison with other methods, table: gwm_table1}
    - {label: Figure 2, caption: Masks on DAVIS-2016, table: gwm_table1, sheet: masks, dataset: davis}
    - {label: Figure 2, caption: Masks on SegTrackv2, table: gwm_table1, sheet: masks, dataset: segtrackv2}
    - {label: Figure 2, caption: Masks on FBMS-59, table: gwm_table1, sheet: masks, dataset: fbms59}
    - {label: Table 2, caption: The flow model and the number of components, table: gwm_table2}
    - {label: Table 3, caption: Still images, table: gwm_table3}
    - {label: Table 4, caption: Unseen videos, table: gwm_table4}
    - {label: Table 5, caption: Backbones, table: gwm_table5}
    - {label: Table 6, caption: Clustering of features without motion, table: gwm_table6}
    - {label: Table 7, caption: Optical flow, table: gwm_table7}
    - {label: Table 8, caption: Without any supervision, table: gwm_table8}
    - {label: Table 9, caption: "Still images, with more methods", table: gwm_table9}
    - {label: Table 10, caption: Each video of DAVIS-2016, table: gwm_table10}
    - {label: Table 11, caption: Each video of SegTrackv2, table: gwm_table11}
    - {label: Table 12, caption: Each video of FBMS-59, table: gwm_table12}
    - {label: Figure 4, caption: Masks on CUB, table: gwm_table3, sheet: stills, dataset: cub}
    - {label: Figure 5, caption: Masks on DUT-OMRON, table: gwm_table3, sheet: stills, dataset: omron}
    - {label: Figure 6, caption: Masks on DUTS, table: gwm_table3, sheet: stills, dataset: duts}
    - {label: Figure 7, caption: Masks on ECSSD, table: gwm_table3, sheet: stills, dataset: ecssd}

ar:
  title: Appearance-based refinement for object-centric motion segmentation
  experiment: ar_sequence
  parts:
    - label: Table 1
      caption: Benchmarks with several objects
      table: ar_table1
      note: The reported AR includes a CRF, and ours does not.
    - {label: Figure 4, caption: Objects on YTVOS18-m, table: ar_table1, sheet: objects, dataset: ytvos18m}
    - {label: Figure 4, caption: Objects on DAVIS17-m, table: ar_table1, sheet: objects, dataset: davis17m}
    - label: Table 2
      caption: Benchmarks with one object
      table: ar_table2
      note: The reported AR includes a CRF, and ours does not.
    - {label: Figure 5, caption: Masks on DAVIS-2016, table: ar_table2, sheet: masks, dataset: davis}
    - {label: Figure 5, caption: Masks on SegTrackv2, table: ar_table2, sheet: masks, dataset: segtrackv2}
    - {label: Figure 5, caption: Masks on FBMS-59, table: ar_table2, sheet: masks, dataset: fbms59}
    - {label: Table 3, caption: The choice of exemplar frames, table: ar_table3}
    - {label: Table 4, caption: The corrector without adaptation, table: ar_table4}
    - {label: Table 5, caption: The corrector's mask head, table: ar_table5}
    - {label: Table 6, caption: The number of target frames, table: ar_table6}
    - {label: Table 7, caption: The number of exemplars, table: ar_table7}
    - {label: Table 8, caption: The number of background queries, table: ar_table8}
    - {label: Table 9, caption: Features, table: ar_table9}
    - {label: Table 10, caption: Optical flow, table: ar_table10}
    - {label: Table 11, caption: The masks that are refined, table: ar_table11}
    - {label: Table 12, caption: The selector over seeds, table: ar_table12}
    - {label: Table 13, caption: The corrector over seeds, table: ar_table13}
    - {label: Table 14, caption: The stages of adaptation, table: ar_table14}
    - {label: Table 14, caption: Their speed on DAVIS-2016, file: tables/ar_speed.md}
    - {label: Table 15, caption: The losses of adaptation, table: ar_table15}
    - label: Table 16
      caption: Supervised fine-tuning
      note: It is not made, because it trains on labels.
    - {label: Table 17, caption: Post-processing, table: ar_table17}
    - {label: Table 18, caption: With Segment Anything, table: ar_table18}
    - {label: Table 19, caption: "Benchmarks with several objects, with more methods", table: ar_table19}
    - label: Table 20
      caption: Benchmarks with one object, with more methods
      note: It is not made. Table 2 has our scores on these benchmarks.
