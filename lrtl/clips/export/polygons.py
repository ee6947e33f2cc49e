"""Trace masks as polygons. The formats have no holes, so seams of zero width connect the rings."""

import cv2
import numpy as np


def yolo_polygon(mask: np.ndarray) -> np.ndarray:
    """Trace a mask (H, W) uint8 as one polygon (n, 2) of x and y through its outermost pixels.

    Ultralytics fills every pixel that a polygon touches, so this one runs through pixel centres.
    It also fills the seams between separate parts, one pixel wide.
    """
    rings, _ = cv2.findContours(mask, cv2.RETR_LIST, cv2.CHAIN_APPROX_NONE)
    corners = _corners(_join([ring[:, 0] for ring in rings])) + 0.5
    if len(corners) < 3 or not np.ptp(corners, axis=0).all():  # a point or a line has no area
        return np.concatenate([corners - 0.25, corners[::-1] + 0.25, corners[:1] + 0.25])
    return corners


def coco_polygons(mask: np.ndarray) -> list[np.ndarray]:
    """Trace each part of a mask (H, W) uint8 as a polygon (n, 2) along the edges of its pixels."""
    left, top, width, height = cv2.boundingRect(mask)
    doubled = mask[top : top + height, left : left + width].repeat(2, 0).repeat(2, 1)
    rings, hierarchy = cv2.findContours(doubled, cv2.RETR_CCOMP, cv2.CHAIN_APPROX_NONE)
    parts: dict[int, list[np.ndarray]] = {}
    for index, (ring, parent) in enumerate(zip(rings, hierarchy[0, :, 3], strict=True)):
        edge = (np.asarray(ring[:, 0], int) + 1) // 2  # each quarter pixel touches one corner
        parts.setdefault(index if parent < 0 else parent, []).append(_distinct(edge))
    return [_corners(_join(part)) + np.array([left, top]) for part in parts.values()]


def _join(rings: list[np.ndarray]) -> np.ndarray:
    """Connect closed rings (n, 2) into one, going along each seam there and back."""
    if len(rings) == 1:
        return rings[0]
    points, lengths = np.concatenate(rings), [len(ring) for ring in rings]
    after, ends = np.arange(len(points)) + 1, np.cumsum(lengths)
    after[ends - 1] = ends - lengths
    following, point_of = after.tolist(), list(range(len(points)))  # a circular linked list
    for a, b in _seams(points, np.repeat(np.arange(len(rings)), lengths)):
        point_of += [b, a]
        following += [following[b], following[a]]
        following[a], following[b] = len(point_of) - 2, len(point_of) - 1
    order = [0]
    while following[order[-1]]:
        order.append(following[order[-1]])
    return points[np.take(point_of, order)]


def _seams(points: np.ndarray, ring_of: np.ndarray) -> list[tuple[int, int]]:
    """Find the shortest set of seams that connects all rings, as pairs of indices of points.

    This is a minimum spanning tree, whose edges are all in the Delaunay triangulation.
    """
    from scipy.cluster.hierarchy import DisjointSet  # slow to import, and tables need neither
    from scipy.spatial import Delaunay

    far = 4 * (points.max() + 1) * np.array([[-1, -1], [3, -1], [-1, 3]])  # Qhull needs an area
    triangles = Delaunay(np.concatenate([points, far]), qhull_options="QJ").simplices
    edges = triangles[:, [0, 1, 1, 2, 2, 0]].reshape(-1, 2)
    edges = edges[(edges < len(points)).all(1)]
    edges = edges[ring_of[edges[:, 0]] != ring_of[edges[:, 1]]]
    lengths = np.linalg.norm(points[edges[:, 0]] - points[edges[:, 1]], axis=1)
    joined, rings = DisjointSet(range(ring_of[-1] + 1)), ring_of.tolist()
    shortest_first = edges[lengths.argsort(kind="stable")].tolist()
    return [(a, b) for a, b in shortest_first if joined.merge(rings[a], rings[b])]


def _distinct(ring: np.ndarray) -> np.ndarray:
    """Drop the points of a ring that repeat the one before."""
    moved = (ring != np.roll(ring, 1, 0)).any(1)
    return ring[moved] if moved.any() else ring[:1]


def _corners(ring: np.ndarray) -> np.ndarray:
    """Drop the points of a ring at which it goes straight on."""
    ring = _distinct(ring)
    steps = ring - np.roll(ring, 1, 0)
    return ring[(steps != np.roll(steps, -1, 0)).any(1)] if len(ring) > 1 else ring
