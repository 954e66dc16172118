package io.backstay.nbd;

/** Whether remote writes are acknowledged immediately or only once durable. */
public enum WriteCacheMode {
  /** Acknowledge only durable writes: the client keeps running if this host loses power. */
  DURABLE,

  /** Acknowledge once the write is in the volume, as for local clients. The owner must opt in. */
  VOLATILE
}
