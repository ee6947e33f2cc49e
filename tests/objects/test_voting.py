"""Samples of tracks, and the vote among their groupings."""

import numpy as np

from lrtl.objects.voting import SAMPLE_TRACKS, sample_tracks, vote

TRUTH, ALL = np.arange(90) // 30, np.ones((5, 90), bool)


def voted(results, samples=ALL):
    results = iter(results)
    return vote(samples, np.ones(90), lambda sample: next(results)[sample])


def is_true(objects):
    return np.array_equal(objects == objects[:, None], np.equal.outer(TRUTH, TRUTH))


def test_few_tracks_are_not_sampled():
    assert sample_tracks(np.array([9, 1, 30])).tolist() == [[True, False, True]]


def test_samples_prefer_long_tracks_and_together_cover_the_others():
    samples = sample_tracks(lives := np.repeat([40, 10, 1], 1000))
    assert (samples.sum(1) == SAMPLE_TRACKS).all()
    assert samples[:, lives == 40].mean() > 2 * samples[:, lives == 10].mean()
    np.testing.assert_array_equal(samples.any(0), lives > 1)


def test_the_vote_is_right_although_every_sample_errs():
    results = [(TRUTH + n + (np.arange(90) // 6 == 3 * n)) % 3 for n in range(5)]
    assert not any(map(is_true, results)) and is_true(voted(results))


def test_a_minority_neither_joins_nor_splits_objects():
    samples = np.arange(90) % 5 != np.arange(5)[:, None]
    assert is_true(voted([TRUTH // 2, np.arange(90) // 15, TRUTH, 2 - TRUTH, TRUTH], samples))


def test_two_samples_that_agree_suffice():
    assert is_true(voted([TRUTH, 2 - TRUTH]))


def test_a_small_object_that_most_samples_separate_is_kept():
    large, rng = np.arange(2000) // 1000, np.random.default_rng(0)
    separate = np.where(np.arange(2000) < 30, 2, large)
    # The sample that joins it is the most typical one in all other tracks.
    noisy = [
        np.where((rng.random(2000) < 0.004) & (separate < 2), 1 - large, separate) for _ in "abcd"
    ]
    results = iter([large, *noisy])
    objects = vote(np.ones((5, 2000), bool), np.ones(2000), lambda _: next(results))
    assert len({*objects[:30]}) == 1 and objects[0] not in objects[30:]
