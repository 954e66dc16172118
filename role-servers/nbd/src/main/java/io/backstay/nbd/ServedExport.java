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
 * which they were read, even across connections (rule L8).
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
  private final WriteCache writeCache;
  private final Loop loop;
  private final ExportMeters meters;
  private final LateAnswers late;

  /** Oldest first. */
  private final List<Transmission> connections = new ArrayList<>();

  /**
   * The connected clients. Only the event loop may read {@link #connections}, so others use this.
   */
  private volatile List<Client> clients = List.of();

  private final ArrayDeque<Newcomer> newcomers = new ArrayDeque<>();
  private final CompletableFuture<Void> closed = new CompletableFuture<>();
  private final AtomicInteger places = new AtomicInteger();
  private long keptRequests;
  private boolean closing;

  interface Newcomer {
    /** Returns false if the client has since disconnected. */
    boolean stillThere();

    /** Tells the client that it is admitted. */
    Transmission letIn();

    /** Called after the connection has been added, to start reading its requests. */
    void begin();

    void refuse();
  }

  ServedExport(
      Export export,
      Optional<ContentId> contentId,
      WriteCache writeCache,
      Loop loop,
      ExportMeters meters) {
    this.export = export;
    this.contentId = contentId;
    this.writeCache = writeCache;
    this.loop = loop;
    this.meters = meters;
    this.late = new LateAnswers(loop.events(), meters);
  }

  /**
   * Reserves a slot for one more client, if available. The slot is released when the socket closes.
   * Call this before {@link #enter}, from any thread.
   */
  boolean takePlace(Channel socket, int max) {
    if (places.incrementAndGet() > max) {
      places.decrementAndGet();
      return false;
    }
    socket.closeFuture().addListener(gone -> places.decrementAndGet());
    return true;
  }

  /** Admits connections one at a time, so that each admission sees all earlier connections. */
  void enter(Newcomer newcomer) {
    newcomers.add(newcomer);
    if (newcomers.size() == 1) next();
  }

  private void next() {
    Newcomer newcomer = newcomers.peek();
    if (newcomer == null) return;
    // Without writes, the order does not matter.
    List<Transmission> older = export.readOnly() ? List.of() : List.copyOf(connections);
    AtomicInteger undone = new AtomicInteger(older.size() + 1);
    Runnable done =
        () -> {
          if (undone.decrementAndGet() == 0) letIn(newcomer);
        };
    for (Transmission connection : older) connection.intake().whenDone(done);
    done.run();
  }

  private void letIn(Newcomer newcomer) {
    newcomers.remove();
    if (closing) {
      newcomer.refuse();
    } else if (newcomer.stillThere()) {
      connections.add(newcomer.letIn());
      connectionsChanged();
      newcomer.begin();
    }
    next();
  }

  void firstWriteOf(Transmission writer) {
    List<Transmission> older = connections.subList(0, connections.indexOf(writer));
    for (Transmission connection : List.copyOf(older)) {
      if (!writer.client().near() || !connection.client().near()) {
        connection.cut("a newer connection, of " + writer.client().name() + ", began to write");
      } else {
        connection.intake().backlog().overtake();
      }
    }
  }

  /**
   * Whether writes are acknowledged only when they are durable (rule L1): a client that survives a
   * power loss on this host must not lose acknowledged writes.
   */
  boolean durableFor(Client client) {
    return !client.near() && writeCache == WriteCache.DURABLE;
  }

  int flagsFor(Client client, boolean structured) {
    int flags =
        NbdProtocol.HAS_FLAGS
            | NbdProtocol.SEND_FLUSH
            | NbdProtocol.SEND_FUA
            | NbdProtocol.SEND_CACHE;
    if (structured) flags |= NbdProtocol.SEND_DF;
    if (client.near()) flags |= NbdProtocol.CAN_MULTI_CONN;
    return flags
        | (export.readOnly()
            ? NbdProtocol.READ_ONLY
            : NbdProtocol.SEND_TRIM | NbdProtocol.SEND_WRITE_ZEROES | NbdProtocol.SEND_FAST_ZERO);
  }

  void left(Transmission connection) {
    connections.remove(connection);
    connectionsChanged();
    finishIfEmpty();
  }

  private void connectionsChanged() {
    meters.connected(connections.size());
    clients = connections.stream().map(Transmission::client).distinct().toList();
  }

  /** The connected clients. Any thread may call this. */
  List<Client> clients() {
    return clients;
  }

  /** Closes this client's connections, and returns when they are closed. */
  void disconnect(Client client, String reason) {
    loop.events()
        .submit(() -> {
          for (Transmission connection : List.copyOf(connections))
            if (connection.client().equals(client)) connection.cut(reason);
        })
        .awaitUninterruptibly();
  }

  /** Accepts no more clients. Completes once all requests are answered and all clients are gone. */
  CompletableFuture<Void> close() {
    loop.events()
        .execute(() -> {
          closing = true;
          for (Transmission connection : List.copyOf(connections)) connection.leave();
          finishIfEmpty();
        });
    return closed;
  }

  /** Counts a request that the export will answer later. */
  void kept() {
    keptRequests++;
  }

  void givenBack() {
    keptRequests--;
    finishIfEmpty();
  }

  private void finishIfEmpty() {
    if (closing && connections.isEmpty() && keptRequests == 0) closed.complete(null);
  }

  void watch() {
    for (Transmission connection : List.copyOf(connections)) connection.intake().watch();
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

  Loop loop() {
    return loop;
  }

  ExportMeters meters() {
    return meters;
  }

  LateAnswers late() {
    return late;
  }
}
