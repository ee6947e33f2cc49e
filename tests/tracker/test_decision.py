"""The rule that decides between the sources of a place."""

import numpy as np
import pytest
from scipy.special import expit

from lrtl.tracker.decision import NO_EVIDENCE, Claims, decide, reach, surprise

APART, TOGETHER = np.array([(0.0, 0), (250, 0)]), np.array([(0.0, 0), (1, 1)])


@pytest.mark.parametrize("certainty", [-4, 0.5, 9])
def test_a_source_without_opposition_stands(certainty):
    chosen, result = decide(APART, np.array([certainty, NO_EVIDENCE]))
    assert chosen.tolist() == [True, False] and result == pytest.approx(certainty)


def test_agreeing_sources_are_wrong_only_if_both_are():
    certainties = np.array([-0.5, 1.0])
    chosen, result = decide(TOGETHER, certainties)
    assert chosen.all() and expit(-result) == pytest.approx(expit(-certainties).prod())


@pytest.mark.parametrize("certainties", [(1.0, 2.0), (6.0, 5.0)])
def test_a_conflict_without_a_clear_winner_hides_the_point(certainties):
    assert decide(APART, np.array(certainties))[1] < 0


@pytest.mark.parametrize("chain", [-5, 0, 4])
def test_no_match_beyond_its_reach_overrules_a_chain(chain):
    distances = reach(8, chain) * np.array([0.2, 1.0])
    _, results = decide(np.stack([APART] * 2), np.c_[[chain] * 2, 8 - surprise(distances)])
    assert results[0] > 0 > results[1]


def test_a_place_goes_to_the_better_claim_unless_the_points_were_together():
    certainties = np.array([2.0, 5.0])
    claims = Claims(TOGETHER, certainties, lambda _: APART)
    assert claims.is_taken(0, TOGETHER[0], 2) and not claims.is_taken(1, TOGETHER[1], 5)
    assert not Claims(TOGETHER, certainties, lambda _: TOGETHER).is_taken(0, TOGETHER[0], 2)
