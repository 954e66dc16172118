package io.backstay.archive.points;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.server.RoleParts;
import io.backstay.volume.VolumeStore;

/** What an archive operation needs: the server's components and the stored state of all volumes. */
public record ArchiveParts(
    RoleParts parts,
    VolumeStore<ArchiveVolume> store,
    VolumeHistories histories,
    PointImages points) {}
