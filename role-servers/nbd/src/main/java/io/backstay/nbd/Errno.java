package io.backstay.nbd;

/** The NBD error codes that an {@link Export} may return. */
public final class Errno {
  private Errno() {}

  public static final int EPERM = 1;
  public static final int EIO = 5;
  public static final int ENOMEM = 12;
  public static final int EINVAL = 22;
  public static final int ENOSPC = 28;
  public static final int EOVERFLOW = 75;
  public static final int ENOTSUP = 95;

  /**
   * The export cannot execute the request now, but may later. This is never sent, because clients
   * would pass it on to applications as an I/O error. The server closes the connection instead, and
   * a client that reconnects sends the request again.
   */
  public static final int ESHUTDOWN = 108;
}
