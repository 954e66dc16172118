package io.backstay.policy;

/**
 * The bucket that a run reads a point from.
 *
 * @param downloadBytes how much the run downloads, which the store may charge for
 */
public record BucketDownloadEstimate(String name, long downloadBytes) {
  /** Such as "from cloud, a download of 1.2 GiB". */
  public String description() {
    return "from %s, a download of %s".formatted(name, Plan.formatBytes(downloadBytes));
  }
}
