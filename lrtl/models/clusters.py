"""Appearance-only baselines, whose components are clusters of a frame's features (GWM, Table 6).

They have no parameters, so their experiments train for 0 steps. The paper states only K and DINO.
The rest follows the spectral segmentation of Melas-Kyriazi et al. (2022), on which it builds.
"""

from collections.abc import Callable

import numpy as np
import torch
import torch.nn.functional as F
from scipy.sparse.linalg import eigsh
from torch import Tensor, nn

from lrtl.models.feature_encoder import FeatureEncoder
from lrtl.models.features import features_of
from lrtl.settings.stages import CELL, NetworkConfig

CLUSTER_LOGIT = 20.0  # of a pixel's own cluster
FEATURES = {"dino": "dino_vitb8", "colour": "colour"}


class Clusters(nn.Module):
    """RGB frames (B, 3, H, W) in 0..255 to logits (B, K, H, W) of their own clusters."""

    def __init__(self, config: NetworkConfig) -> None:
        super().__init__()
        method, features = config.network.split("_")
        self.cluster, self.components = CLUSTERINGS[method], config.components
        self.features = features_of(FEATURES[features], config.backbone_weights)

    def forward(self, frames: Tensor) -> Tensor:
        """Cluster each frame separately; the order of the clusters is arbitrary."""
        masks = cluster_masks(self.features(frames).double(), self.cluster, self.components)
        return CLUSTER_LOGIT * F.interpolate(masks, frames.shape[-2:]).to(frames.device)


class StoredClusters(nn.Module):
    """The same on the DINOv2 keys that `dino_decoder` reads, with its inputs and output size."""

    def __init__(self, config: NetworkConfig) -> None:
        super().__init__()
        self.cluster, self.components = CLUSTERINGS[config.network.split("_")[0]], config.components
        self.features = FeatureEncoder(config.backbone_weights)

    def forward(self, frames: Tensor, keys: Tensor | None = None) -> Tensor:
        """Cluster each frame's keys (B, C, h, w) separately, into logits (B, K, 4h, 4w)."""
        keys = self.features(frames).keys if keys is None else keys
        masks = cluster_masks(keys.float(), self.cluster, self.components).to(frames.device)
        return CLUSTER_LOGIT * F.interpolate(masks, scale_factor=CELL // 2, mode="bilinear")


def cluster_masks(
    maps: Tensor, cluster: Callable[[np.ndarray, int], np.ndarray], count: int
) -> Tensor:
    """Cluster each of some feature maps (B, C, h, w) into binary masks (B, K, h, w)."""
    labels = np.stack([cluster(points, count) for points in maps.flatten(2).mT.cpu().numpy()])
    masks = F.one_hot(torch.from_numpy(labels).long(), count)  # (B, hw, K)
    return masks.mT.unflatten(2, maps.shape[-2:]).float()


def kmeans(points: np.ndarray, count: int) -> np.ndarray:
    """Label points (n, C) by K-means."""
    from sklearn.cluster import KMeans  # a slow import

    return KMeans(count, n_init=10, random_state=0).fit_predict(points)


def spectral(points: np.ndarray, count: int) -> np.ndarray:
    """Label points (n, C) by the sign of the second eigenvector of their similarity graph.

    Raises:
        ValueError: `count` is not 2.
    """
    if count != 2:
        raise ValueError(f"network.components is {count}, expected 2 for spectral clustering")
    unit = points / np.linalg.norm(points, axis=1, keepdims=True).clip(1e-12)
    weights = (unit @ unit.T).clip(0)
    root = np.sqrt(weights.sum(1))
    similar = weights / root / root[:, None]
    similar -= np.outer(root, root) / (root @ root)  # removes the trivial eigenvector
    _, vectors = eigsh(similar, 1, which="LA", v0=np.arange(1.0, 1 + len(points)))
    return (vectors[:, 0] > 0).astype(int)


CLUSTERINGS = {"kmeans": kmeans, "spectral": spectral}
