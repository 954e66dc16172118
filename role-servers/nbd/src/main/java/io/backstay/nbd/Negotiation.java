package io.backstay.nbd;

import io.backstay.authority.PeerUri;
import io.backstay.authority.Subject;
import io.backstay.model.Role;
import io.backstay.net.DisconnectReason;
import io.backstay.net.Newcomers;
import io.backstay.net.TlsContexts;
import io.backstay.seam.Time;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.DecoderException;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.util.AttributeKey;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.cert.CertificateException;
import java.util.Optional;
import javax.net.ssl.SSLPeerUnverifiedException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The first phase of a connection, in which the client chooses an export (NBD's fixed newstyle
 * negotiation). On success, a {@link Transmission} takes over on the export's event loop. On
 * failure, the socket is closed and one line is logged.
 */
final class Negotiation extends ChannelInboundHandlerAdapter {
  private static final Logger LOG = LoggerFactory.getLogger(Negotiation.class);

  /** How many bytes a client may send without waiting for replies to its earlier options. */
  private static final int AHEAD_BYTES_MAX = 512 * 1024;

  private static final String NEEDS_TLS =
      "TCP connections require TLS and a certificate; see 'backstay volume certificate'. On the"
          + " same host, use the Unix socket listed by 'backstay volume show'";

  /** Marks an operator's socket, so that it can be closed if the operator is removed. */
  static final AttributeKey<String> OPERATOR_KEY = AttributeKey.valueOf("operator key");

  private final ListenerSettings entrance;
  private final NbdLimits limits;
  private final InFlight inFlight;
  private final Time time;
  private final SocketReads reads;
  private final Newcomers<Negotiation> all;
  private final Options options;
  private final long deadlineNanos;
  private Client client;
  private ChannelHandlerContext context;
  private ByteBuf unread;
  private volatile State state = State.FLAGS;
  private boolean zeroes = true;
  private int optionsSeen;

  private enum State {
    /** Waiting for the client's flags. */
    FLAGS,
    OPTIONS,
    HANDSHAKE,
    /**
     * An export was chosen. The client is waiting to be admitted, or the socket is moving to the
     * event loop of the export.
     */
    ENTERING,
    OVER
  }

  Negotiation(
      ListenerSettings entrance,
      Client client,
      NbdLimits limits,
      InFlight inFlight,
      SocketReads reads,
      Newcomers<Negotiation> all,
      Time time) {
    this.entrance = entrance;
    this.client = client;
    this.limits = limits;
    this.inFlight = inFlight;
    this.time = time;
    this.reads = reads;
    this.all = all;
    this.options = new Options(entrance, limits);
    this.deadlineNanos = time.nanos() + limits.negotiation().toNanos();
  }

  // ---- greeting

  @Override
  public void handlerAdded(ChannelHandlerContext added) {
    context = added;
    unread = added.alloc().buffer();
  }

  @Override
  public void channelActive(ChannelHandlerContext active) {
    greet();
  }

  private void greet() {
    ByteBuf out = context.alloc().buffer();
    out.writeLong(NbdProtocol.GREETING_MAGIC).writeLong(NbdProtocol.OPTION_MAGIC);
    out.writeShort(NbdProtocol.FIXED_NEWSTYLE | NbdProtocol.NO_ZEROES);
    context.writeAndFlush(out);
  }

  // ---- client messages

  @Override
  public void channelRead(ChannelHandlerContext from, Object message) throws BadClientException {
    ByteBuf in = (ByteBuf) message;
    try {
      if (state == State.OVER) return;
      // Requests that a client sends right after choosing an export are also buffered here.
      if (unread.readableBytes() + in.readableBytes() > limits.optionBytes() + AHEAD_BYTES_MAX) {
        throw new BadClientException("it keeps sending without waiting for replies");
      }
      unread.writeBytes(in);
    } finally {
      in.release();
    }
    while (understood()) unread.discardSomeReadBytes();
  }

  /** Processes one complete message. Returns false if there is none. */
  private boolean understood() throws BadClientException {
    return switch (state) {
      case FLAGS -> flags();
      case OPTIONS -> option();
      case HANDSHAKE, ENTERING, OVER -> false;
    };
  }

  private boolean flags() throws BadClientException {
    if (unread.readableBytes() < Integer.BYTES) return false;
    int flags = unread.readInt();
    if ((flags & ~(NbdProtocol.FIXED_NEWSTYLE | NbdProtocol.NO_ZEROES)) != 0) {
      throw new BadClientException("unknown handshake flags %08x".formatted(flags));
    }
    zeroes = (flags & NbdProtocol.NO_ZEROES) == 0;
    state = State.OPTIONS;
    return true;
  }

  private boolean option() throws BadClientException {
    if (unread.readableBytes() < NbdProtocol.OPTION_BYTES) return false;
    int start = unread.readerIndex();
    long magic = unread.getLong(start);
    if (magic != NbdProtocol.OPTION_MAGIC) {
      throw new BadClientException("invalid option magic %016x".formatted(magic));
    }
    long bytes = unread.getUnsignedInt(start + 12);
    if (bytes > limits.optionBytes()) {
      throw new BadClientException("an option of " + bytes + " bytes");
    }
    if (unread.readableBytes() < NbdProtocol.OPTION_BYTES + bytes) return false;
    if (++optionsSeen > limits.options()) {
      throw new BadClientException("more than " + limits.options() + " options");
    }
    int option = unread.getInt(start + 8);
    unread.skipBytes(NbdProtocol.OPTION_BYTES);
    ByteBuf out = context.alloc().buffer();
    boolean sends = false;
    try {
      answer(option, unread.readSlice((int) bytes), out);
      sends = out.isReadable();
    } finally {
      if (!sends) out.release();
    }
    if (sends) context.writeAndFlush(out);
    return true;
  }

  private void answer(int option, ByteBuf data, ByteBuf out) throws BadClientException {
    int bytes = data.readableBytes();
    boolean always = option == NbdProtocol.OPT_STARTTLS || option == NbdProtocol.OPT_ABORT;
    if (entrance.refusesPlain(client) && !always) {
      if (option == NbdProtocol.OPT_EXPORT_NAME)
        throw new BadClientException("it did not start TLS");
      Options.refuse(out, option, NbdProtocol.REP_ERR_TLS_REQD, NEEDS_TLS);
      return;
    }
    switch (option) {
      case NbdProtocol.OPT_EXPORT_NAME -> exportName(data);
      case NbdProtocol.OPT_GO, NbdProtocol.OPT_INFO -> chosen(option, data, out);
      case NbdProtocol.OPT_LIST -> options.list(out, client, bytes);
      case NbdProtocol.OPT_STRUCTURED_REPLY -> options.structuredReplies(out, bytes);
      case NbdProtocol.OPT_LIST_META_CONTEXT, NbdProtocol.OPT_SET_META_CONTEXT ->
          options.metaContexts(out, option, client, data);
      case NbdProtocol.OPT_STARTTLS -> startTls(out, bytes);
      case NbdProtocol.OPT_ABORT -> abort();
      default -> Options.refuse(out, option, NbdProtocol.REP_ERR_UNSUP, "unknown option");
    }
  }

  private void abort() {
    state = State.OVER;
    ByteBuf out = context.alloc().buffer();
    Options.acknowledge(out, NbdProtocol.OPT_ABORT);
    context.writeAndFlush(out).addListener(ChannelFutureListener.CLOSE);
  }

  // ---- TLS

  private void startTls(ByteBuf out, int bytes) throws BadClientException {
    int option = NbdProtocol.OPT_STARTTLS;
    if (bytes != 0 || client.subject().isPresent()) {
      String reason = bytes != 0 ? "STARTTLS has no data" : "this is TLS already";
      Options.refuse(out, option, NbdProtocol.REP_ERR_INVALID, reason);
    } else if (entrance.tls().isEmpty()) {
      Options.refuse(
          out, option, NbdProtocol.REP_ERR_POLICY, "TLS is not available on this connection");
    } else if (unread.isReadable()) {
      // Early plaintext could come from a network attacker, and would be treated as part of the
      // encrypted stream.
      throw new BadClientException("it did not wait for the reply to STARTTLS");
    } else {
      Options.acknowledge(out, option);
      context.writeAndFlush(out.retainedDuplicate());
      out.skipBytes(out.readableBytes());
      options.forget();
      state = State.HANDSHAKE;
      SslHandler tls = entrance.tls().get().contexts().forServer(context.alloc());
      context.pipeline().addFirst("tls", tls);
    }
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext from, Object event) throws Exception {
    if (!(event instanceof SslHandshakeCompletionEvent handshake) || state != State.HANDSHAKE) {
      return;
    }
    if (!handshake.isSuccess()) {
      close(DisconnectReason.of(handshake.cause()));
      return;
    }
    client = client.with(subject());
    state = State.OPTIONS;
  }

  private Subject subject() throws CertificateException, SSLPeerUnverifiedException {
    SslHandler tls = context.pipeline().get(SslHandler.class);
    ListenerSettings.Tls settings = entrance.tls().orElseThrow();
    Subject subject = TlsContexts.subject(tls, settings.group());
    if (subject.peer().role() != Role.OPERATOR) return subject;
    String key = PeerUri.key(TlsContexts.shown(tls));
    if (!settings.operators().test(key))
      throw new CertificateException(subject.peer().name() + " is not an operator of the group");
    context.channel().attr(OPERATOR_KEY).set(key);
    return subject;
  }

  // ---- choosing an export

  private void exportName(ByteBuf data) throws BadClientException {
    String name = data.toString(StandardCharsets.UTF_8);
    ByteBuf refusal = context.alloc().buffer();
    try {
      Optional<ServedExport> served =
          options.find(refusal, NbdProtocol.OPT_EXPORT_NAME, client, name);
      if (served.isEmpty())
        throw new BadClientException("it is not allowed to use export '" + name + "'");
      if (!served.get().takePlace(context.channel(), limits.connections()))
        throw new BadClientException(tooMany(served.get()));
      enter(served.get(), NbdProtocol.OPT_EXPORT_NAME);
    } finally {
      refusal.release();
    }
  }

  private void chosen(int option, ByteBuf data, ByteBuf out) {
    options
        .infoRequest(out, option, data)
        .flatMap(name -> options.find(out, option, client, name))
        .ifPresent(served -> {
          if (option != NbdProtocol.OPT_GO) {
            options.tell(out, option, client, served);
          } else if (served.takePlace(context.channel(), limits.connections())) {
            enter(served, option);
          } else {
            LOG.warn("{} is refused: {}", client.name(), tooMany(served));
            Options.refuse(out, option, NbdProtocol.REP_ERR_POLICY, tooMany(served));
          }
        });
  }

  private String tooMany(ServedExport served) {
    return "%s has %d connections, the limit"
        .formatted(served.export().name(), limits.connections());
  }

  /** Moves the connection to the event loop of the export, where it waits to be admitted. */
  private void enter(ServedExport served, int option) {
    state = State.ENTERING;
    all.remove(this);
    Channel socket = context.channel();
    socket.config().setAutoRead(false);
    Entry entry = new Entry(served, option);
    if (socket.eventLoop().equals(served.loop().events())) {
      // Deferred until the current read has been processed.
      socket.eventLoop().execute(() -> served.enter(entry));
      return;
    }
    socket
        .deregister()
        .addListener(left ->
            served
                .loop()
                .events()
                .register(socket)
                .addListener(arrived -> {
                  if (arrived.isSuccess()) served.enter(entry);
                  else socket.close();
                }));
  }

  /** This connection's admission request, handled on the export's event loop. */
  private final class Entry implements ServedExport.Newcomer {
    private final ServedExport served;
    private final int option;

    Entry(ServedExport served, int option) {
      this.served = served;
      this.option = option;
    }

    @Override
    public boolean stillThere() {
      return state == State.ENTERING && context.channel().isActive();
    }

    @Override
    public Transmission letIn() {
      ByteBuf out = context.alloc().buffer();
      if (option == NbdProtocol.OPT_GO) options.tell(out, option, client, served);
      else options.tellOld(out, client, served, zeroes);
      context.writeAndFlush(out);
      Intake intake = new Intake(limits, inFlight, served.loop(), new Backlog(reads), time);
      Transmission transmission =
          new Transmission(served, client, options.termsFor(served), intake);
      if (client.subject().isEmpty()) reads.share(served.loop().reads());
      state = State.OVER;
      context.pipeline().addLast("transmission", transmission);
      LOG.debug("{} uses export {}", client.name(), served.export().name());
      return transmission;
    }

    @Override
    public void begin() {
      context.fireChannelRead(unread.retainedSlice());
      context.fireChannelReadComplete();
      Channel socket = context.channel();
      context.pipeline().remove(Negotiation.this);
      socket.config().setAutoRead(true);
    }

    @Override
    public void refuse() {
      close("export " + served.export().name() + " is being closed");
    }
  }

  // ---- shutdown

  /** Closes the connection if it has timed out. Thread-safe. */
  void watch() {
    if (time.nanos() - deadlineNanos >= 0)
      unlessChosen(() -> close("it did not choose an export in time"));
  }

  /** Closes the connection silently, because evictions could flood the log. Thread-safe. */
  void makeRoom() {
    unlessChosen(() -> {
      state = State.OVER;
      context.close();
    });
  }

  private void unlessChosen(Runnable end) {
    context
        .channel()
        .eventLoop()
        .execute(() -> {
          if (state.compareTo(State.ENTERING) < 0) end.run();
        });
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext from, Throwable cause) {
    boolean ours = cause instanceof RuntimeException && !(cause instanceof DecoderException);
    if (ours) LOG.error("while negotiating", cause);
    close(DisconnectReason.of(cause));
  }

  @Override
  public void channelInactive(ChannelHandlerContext from) {
    if (state == State.OVER) return;
    state = State.OVER;
    LOG.debug("{} disconnected before choosing an export", client.name());
  }

  private void close(String reason) {
    context.close();
    if (state == State.OVER) return;
    state = State.OVER;
    all.refused("NBD connection of " + client.name(), reason);
  }

  @Override
  public void handlerRemoved(ChannelHandlerContext from) throws IOException {
    all.remove(this);
    unread.release();
  }
}
