package io.backstay.nbd;

import io.netty.channel.Channel;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * An export and its connections, all on one event loop. Requests are processed in the order in
 * which they were read, even across connections.
 *
 * <p>A client that loses its connection reconnects and writes again. After that, no request from
 * the old connection may be processed, because an old write could overwrite a newer one:
 *
 * <ul>
 *   <li>When a local client disconnects, everything it sent is already in the socket. A new
 *       connection is therefore admitted only after all requests received on older connections have
 *       been processed. The server does not wait for stalled clients. If the new connection then
 *       writes, and the stalled client resumes with an older write, the old connection is closed.
 *   <li>Requests from a remote client may remain in the network for minutes. The first write on a
 *       connection therefore closes every older connection, unless both connections are local.
 * </ul>
 */
final class ServedExport {
  private final Export export;
  private final Optional<ContentId> contentId;
  private final WriteCacheMode writeCache;
  private final EventLoopContext loop;
  private final ExportMetrics meters;
  private final CompletionQueue completions;

  /** Oldest first. */
  private final List<TransmissionHandler> connections = new ArrayList<>();

  /**
   * The connected clients. Only the event loop may read {@link #connections}, so others use this.
   */
  private volatile List<NbdPeer> clients = List.of();

  private final ArrayDeque<PendingClient> pendingClients = new ArrayDeque<>();
  private final CompletableFuture<Void> closed = new CompletableFuture<>();
  private final AtomicInteger slots = new AtomicInteger();
  private long deferredRequests;
  private boolean closing;

  interface PendingClient {
    /** Returns false if the client has since disconnected. */
    boolean isConnected();

    /** Tells the client that it is admitted. */
    TransmissionHandler admit();

    /** Called after the connection has been added, to start reading its requests. */
    void startReading();

    void reject();
  }

  ServedExport(
      Export export,
      Optional<ContentId> contentId,
      WriteCacheMode writeCache,
      EventLoopContext loop,
      ExportMetrics meters) {
    this.export = export;
    this.contentId = contentId;
    this.writeCache = writeCache;
    this.loop = loop;
    this.meters = meters;
    this.completions = new CompletionQueue(loop.eventLoop(), meters);
  }

  /**
   * Reserves a slot for one more client, if available. The slot is released when the socket closes.
   * Call this before {@link #enqueueAdmission}, from any thread.
   */
  boolean tryReserveSlot(Channel socket, int max) {
    if (slots.incrementAndGet() > max) {
      slots.decrementAndGet();
      return false;
    }
    socket.closeFuture().addListener(gone -> slots.decrementAndGet());
    return true;
  }

  /** Admits connections one at a time, so that each admission sees all earlier connections. */
  void enqueueAdmission(PendingClient pending) {
    pendingClients.add(pending);
    if (pendingClients.size() == 1) admitNext();
  }

  private void admitNext() {
    PendingClient pending = pendingClients.peek();
    if (pending == null) return;
    // Without writes, the order does not matter.
    List<TransmissionHandler> older = export.isReadOnly() ? List.of() : List.copyOf(connections);
    AtomicInteger undone = new AtomicInteger(older.size() + 1);
    Runnable done =
        () -> {
          if (undone.decrementAndGet() == 0) admit(pending);
        };
    for (TransmissionHandler connection : older) connection.flowControl().whenDrained(done);
    done.run();
  }

  private void admit(PendingClient pending) {
    pendingClients.remove();
    if (closing) {
      pending.reject();
    } else if (pending.isConnected()) {
      connections.add(pending.admit());
      onConnectionsChanged();
      pending.startReading();
    }
    admitNext();
  }

  void onFirstWrite(TransmissionHandler writer) {
    List<TransmissionHandler> older = connections.subList(0, connections.indexOf(writer));
    for (TransmissionHandler connection : List.copyOf(older)) {
      if (!writer.client().local() || !connection.client().local()) {
        connection.abort("a newer connection, of " + writer.client().name() + ", began to write");
      } else {
        connection.flowControl().barrier().markOvertaken();
      }
    }
  }

  /**
   * Whether writes are acknowledged only when they are durable: a client that survives a power loss
   * on this host must not lose acknowledged writes.
   */
  boolean requiresDurableWrites(NbdPeer nbdPeer) {
    return !nbdPeer.local() && writeCache == WriteCacheMode.DURABLE;
  }

  int flagsFor(NbdPeer nbdPeer, boolean structured) {
    int flags =
        NbdProtocol.HAS_FLAGS
            | NbdProtocol.SEND_FLUSH
            | NbdProtocol.SEND_FUA
            | NbdProtocol.SEND_CACHE;
    if (structured) flags |= NbdProtocol.SEND_DF;
    if (nbdPeer.local()) flags |= NbdProtocol.CAN_MULTI_CONN;
    return flags
        | (export.isReadOnly()
            ? NbdProtocol.READ_ONLY
            : NbdProtocol.SEND_TRIM | NbdProtocol.SEND_WRITE_ZEROES | NbdProtocol.SEND_FAST_ZERO);
  }

  void onDisconnected(TransmissionHandler connection) {
    connections.remove(connection);
    onConnectionsChanged();
    finishIfEmpty();
  }

  private void onConnectionsChanged() {
    meters.setConnections(connections.size());
    clients = connections.stream().map(TransmissionHandler::client).distinct().toList();
  }

  /** The connected clients. Any thread may call this. */
  List<NbdPeer> clients() {
    return clients;
  }

  /** Closes this client's connections, and returns when they are closed. */
  void disconnect(NbdPeer nbdPeer, String reason) {
    loop.eventLoop()
        .submit(() -> {
          for (TransmissionHandler connection : List.copyOf(connections))
            if (connection.client().equals(nbdPeer)) connection.abort(reason);
        })
        .awaitUninterruptibly();
  }

  /** Accepts no more clients. Completes once all requests are answered and all clients are gone. */
  CompletableFuture<Void> close() {
    loop.eventLoop()
        .execute(() -> {
          closing = true;
          for (TransmissionHandler connection : List.copyOf(connections))
            connection.closeGracefully();
          finishIfEmpty();
        });
    return closed;
  }

  /** Counts a request that the export will answer later. */
  void onDeferred() {
    deferredRequests++;
  }

  void onDeferredCompleted() {
    deferredRequests--;
    finishIfEmpty();
  }

  private void finishIfEmpty() {
    if (closing && connections.isEmpty() && deferredRequests == 0) closed.complete(null);
  }

  void checkStalled() {
    for (TransmissionHandler connection : List.copyOf(connections))
      connection.flowControl().checkStalled();
  }

  Export export() {
    return export;
  }

  /** Empty for an export whose content only its clients change. */
  Optional<ContentId> contentId() {
    return contentId;
  }

  /** The name that clients should use. */
  String exportName() {
    return contentId.map(id -> id.exportName(export.name())).orElse(export.name());
  }

  EventLoopContext loop() {
    return loop;
  }

  ExportMetrics meters() {
    return meters;
  }

  CompletionQueue completions() {
    return completions;
  }
}
