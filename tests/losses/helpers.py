"""What several files of tests share."""

CONVENTIONS = ("released", "paper", "gwm_paper")
