package io.backstay.nbd;

/** Rejects invalid requests before they reach the export. */
enum RequestValidity {
  VALID(0, ""),
  UNKNOWN_COMMAND(Errno.EINVAL, "unknown command"),
  UNKNOWN_FLAGS(Errno.EINVAL, "these flags are not valid for this command"),
  NO_CONTEXT(Errno.EINVAL, "base:allocation was not negotiated"),
  NOT_EMPTY(Errno.EINVAL, "a flush must not have an offset or a length"),
  EMPTY(Errno.EINVAL, "the request length is 0"),
  TOO_LONG(Errno.EINVAL, "the request is longer than the block size constraints allow"),
  MISALIGNED(Errno.EINVAL, "offset and length must be multiples of the minimum block size"),
  OUT_OF_RANGE(Errno.EINVAL, "the request extends beyond the end of the export"),
  NO_SPACE(Errno.ENOSPC, "the request extends beyond the end of the export"),
  READ_ONLY(Errno.EPERM, "the export is read-only");

  final int errno;
  final String text;

  RequestValidity(int errno, String text) {
    this.errno = errno;
    this.text = text;
  }

  /** The negotiated settings that determine which requests are valid. */
  record NegotiatedSettings(boolean structured, boolean extents, int requestBytesMax) {}

  static RequestValidity of(NbdRequest request, Export export, NegotiatedSettings settings) {
    int command = request.command;
    if (command > NbdProtocol.BLOCK_STATUS || command < 0) return UNKNOWN_COMMAND;
    if ((request.flags & ~allowedFlags(command, settings)) != 0) return UNKNOWN_FLAGS;
    if (command == NbdProtocol.FLUSH) {
      return request.offset == 0 && request.lengthBytes == 0 ? VALID : NOT_EMPTY;
    }
    if (request.isMutation() && export.isReadOnly()) return READ_ONLY;
    if (command == NbdProtocol.BLOCK_STATUS && !settings.extents) return NO_CONTEXT;
    boolean hasPayload = command == NbdProtocol.READ || command == NbdProtocol.WRITE;
    if (hasPayload && request.lengthBytes > settings.requestBytesMax) return TOO_LONG;
    return ofRange(request, export);
  }

  private static RequestValidity ofRange(NbdRequest request, Export export) {
    long offset = request.offset;
    long length = request.lengthBytes;
    if (length == 0) return EMPTY;
    long size = export.sizeBytes();
    // Unsigned offsets of 2^63 or more appear negative here.
    if (offset < 0 || offset > size || length > size - offset) {
      boolean fills =
          request.command == NbdProtocol.WRITE || request.command == NbdProtocol.WRITE_ZEROES;
      return fills ? NO_SPACE : OUT_OF_RANGE;
    }
    int block = export.blockBytesMin();
    return offset % block == 0 && length % block == 0 ? VALID : MISALIGNED;
  }

  private static int allowedFlags(int command, NegotiatedSettings settings) {
    return NbdProtocol.FLAG_FUA
        | switch (command) {
          case NbdProtocol.READ -> settings.structured ? NbdProtocol.FLAG_DF : 0;
          case NbdProtocol.WRITE_ZEROES -> NbdProtocol.FLAG_NO_HOLE | NbdProtocol.FLAG_FAST_ZERO;
          case NbdProtocol.BLOCK_STATUS -> NbdProtocol.FLAG_REQ_ONE;
          default -> 0;
        };
  }
}
