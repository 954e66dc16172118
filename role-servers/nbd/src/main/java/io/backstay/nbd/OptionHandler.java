package io.backstay.nbd;

import io.netty.buffer.ByteBuf;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles the options that a client sends during negotiation, and records the result. {@link
 * NegotiationHandler} does the framing.
 */
final class OptionHandler {
  private static final Logger LOG = LoggerFactory.getLogger(OptionHandler.class);
  private static final int NAME_BYTES_MAX = 4096;
  private static final int BLOCK_BYTES_PREFERRED = 4096;

  /** A query for this prefix matches all contexts in the namespace. */
  private static final String BASE = "base:";

  private final ListenerSettings listener;
  private final NbdLimits limits;
  private boolean structured;

  /** The export for which base:allocation was chosen. */
  private Optional<String> extentsOf = Optional.empty();

  OptionHandler(ListenerSettings listener, NbdLimits limits) {
    this.listener = listener;
    this.limits = limits;
  }

  /** Called when TLS begins: discards all earlier options. */
  void reset() {
    structured = false;
    extentsOf = Optional.empty();
  }

  RequestValidity.NegotiatedSettings settingsFor(ServedExport served) {
    boolean extents = extentsOf.filter(served.export().name()::equals).isPresent();
    return new RequestValidity.NegotiatedSettings(structured, extents, limits.requestBytes());
  }

  // ---- replies

  static void writeReply(ByteBuf out, int option, int type, int bytes) {
    out.writeLong(NbdProtocol.OPTION_REPLY_MAGIC).writeInt(option).writeInt(type).writeInt(bytes);
  }

  static void writeAck(ByteBuf out, int option) {
    writeReply(out, option, NbdProtocol.REP_ACK, 0);
  }

  static void writeError(ByteBuf out, int option, int error, String reason) {
    byte[] text = reason.getBytes(StandardCharsets.UTF_8);
    writeReply(out, option, error, text.length);
    out.writeBytes(text);
  }

  // ---- options without an export

  void handleList(ByteBuf out, NbdPeer nbdPeer, int bytes) {
    if (bytes != 0) {
      writeError(out, NbdProtocol.OPT_LIST, NbdProtocol.REP_ERR_INVALID, "LIST has no data");
      return;
    }
    for (ServedExport served : listener.exports().list(listener.visibleTo(nbdPeer))) {
      Export export = served.export();
      byte[] name = served.exportName().getBytes(StandardCharsets.UTF_8);
      byte[] text = export.description().getBytes(StandardCharsets.UTF_8);
      writeReply(
          out,
          NbdProtocol.OPT_LIST,
          NbdProtocol.REP_SERVER,
          Integer.BYTES + name.length + text.length);
      out.writeInt(name.length).writeBytes(name).writeBytes(text);
    }
    writeAck(out, NbdProtocol.OPT_LIST);
  }

  void handleStructuredReply(ByteBuf out, int bytes) {
    int option = NbdProtocol.OPT_STRUCTURED_REPLY;
    if (bytes != 0) {
      writeError(out, option, NbdProtocol.REP_ERR_INVALID, "STRUCTURED_REPLY has no data");
      return;
    }
    structured = true;
    writeAck(out, option);
  }

  // ---- options about an export

  /**
   * Finds an export that this client may use, or else writes an error to {@code out}. Missing and
   * forbidden exports get the same error, so that the client cannot learn which exports exist.
   */
  Optional<ServedExport> findExport(ByteBuf out, int option, NbdPeer nbdPeer, String name) {
    Optional<ServedExport> found = listener.exports().find(name, listener.visibleTo(nbdPeer));
    if (found.isPresent()) {
      String volume = found.get().export().name();
      Optional<String> outdated =
          found.get().contentId().flatMap(id -> id.findExportNameError(volume, name));
      if (outdated.isEmpty()) return found;
      writeError(out, option, NbdProtocol.REP_ERR_UNKNOWN, outdated.get());
      LOG.warn("NBD: {} was refused: {}", nbdPeer.name(), outdated.get());
      return Optional.empty();
    }
    String reason =
        name.isEmpty()
            ? "specify an export name; use LIST to see the exports"
            : "there is no export " + name;
    writeError(out, option, NbdProtocol.REP_ERR_UNKNOWN, reason);
    if (listener.isHiddenFrom(nbdPeer, name)) {
      LOG.warn(
          "NBD: the certificate of {} does not grant access to export {}", nbdPeer.name(), name);
    }
    return found;
  }

  /** Parses the export name in an INFO or GO option. On failure, writes an error to {@code out}. */
  Optional<String> parseInfoRequest(ByteBuf out, int option, ByteBuf data) {
    Optional<String> name = readName(data);
    boolean whole =
        name.isPresent()
            && data.readableBytes() >= Short.BYTES
            && data.readUnsignedShort() * Short.BYTES == data.readableBytes();
    if (whole) return name;
    writeError(
        out,
        option,
        NbdProtocol.REP_ERR_INVALID,
        "expected a name and a list of information types");
    return Optional.empty();
  }

  /** Sends all information about an export, requested or not; the protocol allows this. */
  void writeExportInfo(ByteBuf out, int option, NbdPeer nbdPeer, ServedExport served) {
    Export export = served.export();
    writeReply(out, option, NbdProtocol.REP_INFO, 12);
    out.writeShort(NbdProtocol.INFO_EXPORT).writeLong(export.sizeBytes());
    out.writeShort(served.flagsFor(nbdPeer, structured));
    writeExportInfo(out, option, NbdProtocol.INFO_NAME, served.exportName());
    writeExportInfo(out, option, NbdProtocol.INFO_DESCRIPTION, export.description());
    writeReply(out, option, NbdProtocol.REP_INFO, 14);
    out.writeShort(NbdProtocol.INFO_BLOCK_SIZE).writeInt(export.blockBytesMin());
    out.writeInt(Math.max(BLOCK_BYTES_PREFERRED, export.blockBytesMin()));
    out.writeInt(limits.requestBytes());
    writeAck(out, option);
  }

  private static void writeExportInfo(ByteBuf out, int option, int kind, String text) {
    byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
    writeReply(out, option, NbdProtocol.REP_INFO, Short.BYTES + bytes.length);
    out.writeShort(kind).writeBytes(bytes);
  }

  /** Answers EXPORT_NAME, the option that old clients use. */
  void writeExportNameReply(ByteBuf out, NbdPeer nbdPeer, ServedExport served, boolean zeroes) {
    out.writeLong(served.export().sizeBytes()).writeShort(served.flagsFor(nbdPeer, structured));
    if (zeroes) out.writeZero(NbdProtocol.ZEROES_BYTES);
  }

  void handleMetaContext(ByteBuf out, int option, NbdPeer nbdPeer, ByteBuf data) {
    boolean set = option == NbdProtocol.OPT_SET_META_CONTEXT;
    if (set) extentsOf = Optional.empty();
    if (set && !structured) {
      writeError(
          out, option, NbdProtocol.REP_ERR_INVALID, "structured replies must be negotiated first");
      return;
    }
    Optional<String> name = readName(data);
    Optional<Boolean> wanted = name.isEmpty() ? Optional.empty() : readQueries(data, set);
    if (wanted.isEmpty()) {
      writeError(out, option, NbdProtocol.REP_ERR_INVALID, "expected a name and a list of queries");
      return;
    }
    Optional<ServedExport> served = findExport(out, option, nbdPeer, name.get());
    if (served.isEmpty()) return;
    if (wanted.get()) {
      byte[] context = NbdProtocol.BASE_ALLOCATION.getBytes(StandardCharsets.UTF_8);
      writeReply(out, option, NbdProtocol.REP_META_CONTEXT, Integer.BYTES + context.length);
      out.writeInt(set ? NbdProtocol.BASE_ALLOCATION_ID : 0).writeBytes(context);
      if (set) extentsOf = Optional.of(served.get().export().name());
    }
    writeAck(out, option);
  }

  /** Whether the client asks for base:allocation. Empty if the queries are invalid. */
  private static Optional<Boolean> readQueries(ByteBuf data, boolean set) {
    if (data.readableBytes() < Integer.BYTES) return Optional.empty();
    long queries = data.readUnsignedInt();
    boolean wanted = queries == 0 && !set;
    for (long i = 0; i < queries; i++) {
      Optional<String> query = readName(data);
      if (query.isEmpty()) return Optional.empty();
      wanted |= query.get().equals(NbdProtocol.BASE_ALLOCATION) || !set && query.get().equals(BASE);
    }
    return data.isReadable() ? Optional.empty() : Optional.of(wanted);
  }

  private static Optional<String> readName(ByteBuf data) {
    if (data.readableBytes() < Integer.BYTES) return Optional.empty();
    long bytes = data.readUnsignedInt();
    if (bytes > NAME_BYTES_MAX || bytes > data.readableBytes()) return Optional.empty();
    return Optional.of(data.readString((int) bytes, StandardCharsets.UTF_8));
  }
}
