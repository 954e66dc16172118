package io.backstay.archive.points;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ImageStore;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.server.ServerContext;

/** What an archive operation needs: the server's components and the stored state of all volumes. */
public record ArchiveContext(
    ServerContext context,
    VolumeMetadataStore<ArchiveVolumeMetadata> store,
    DiffStoreRegistry diffStores,
    PointResolver points) {
  public ImageStore images() {
    return diffStores.imageStore();
  }
}
