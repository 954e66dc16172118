package io.backstay.nbd;

import io.backstay.authority.CertificateSubject;
import io.backstay.authority.PeerUri;
import io.backstay.model.Role;
import io.backstay.net.DisconnectFormatter;
import io.backstay.net.TlsHandlerFactory;
import io.backstay.net.UnauthenticatedConnections;
import io.backstay.platform.Env;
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
 * negotiation). On success, a {@link TransmissionHandler} takes over on the export's event loop. On
 * failure, the socket is closed and one line is logged.
 */
final class NegotiationHandler extends ChannelInboundHandlerAdapter {
  private static final Logger LOG = LoggerFactory.getLogger(NegotiationHandler.class);

  /** How many bytes a client may send without waiting for replies to its earlier options. */
  private static final int AHEAD_BYTES_MAX = 512 * 1024;

  private static final String NEEDS_TLS =
      "TCP connections require TLS and a certificate; see 'backstay volume certificate'. On the"
          + " same host, use the Unix socket listed by 'backstay volume show'";

  /** Marks an operator's socket, so that it can be closed if the operator is removed. */
  static final AttributeKey<String> OPERATOR_KEY = AttributeKey.valueOf("operator key");

  private final ListenerSettings listener;
  private final NbdLimits limits;
  private final InFlightLimiter inFlight;
  private final Env env;
  private final ReceiveBufferAllocator reads;
  private final UnauthenticatedConnections<NegotiationHandler> pending;
  private final OptionHandler options;
  private final long deadlineNanos;
  private NbdPeer nbdPeer;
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
    ADMITTING,
    FINISHED
  }

  NegotiationHandler(
      ListenerSettings listener,
      NbdPeer nbdPeer,
      NbdLimits limits,
      InFlightLimiter inFlight,
      ReceiveBufferAllocator reads,
      UnauthenticatedConnections<NegotiationHandler> pending,
      Env env) {
    this.listener = listener;
    this.nbdPeer = nbdPeer;
    this.limits = limits;
    this.inFlight = inFlight;
    this.env = env;
    this.reads = reads;
    this.pending = pending;
    this.options = new OptionHandler(listener, limits);
    this.deadlineNanos = env.nanoTime() + limits.negotiation().toNanos();
  }

  // ---- greeting

  @Override
  public void handlerAdded(ChannelHandlerContext added) {
    context = added;
    unread = added.alloc().buffer();
  }

  @Override
  public void channelActive(ChannelHandlerContext active) {
    sendGreeting();
  }

  private void sendGreeting() {
    ByteBuf out = context.alloc().buffer();
    out.writeLong(NbdProtocol.GREETING_MAGIC).writeLong(NbdProtocol.OPTION_MAGIC);
    out.writeShort(NbdProtocol.FIXED_NEWSTYLE | NbdProtocol.NO_ZEROES);
    context.writeAndFlush(out);
  }

  // ---- client messages

  @Override
  public void channelRead(ChannelHandlerContext from, Object message) throws NbdProtocolException {
    ByteBuf in = (ByteBuf) message;
    try {
      if (state == State.FINISHED) return;
      // Requests that a client sends right after choosing an export are also buffered here.
      if (unread.readableBytes() + in.readableBytes() > limits.optionBytes() + AHEAD_BYTES_MAX) {
        throw new NbdProtocolException("it keeps sending without waiting for replies");
      }
      unread.writeBytes(in);
    } finally {
      in.release();
    }
    while (parseNext()) unread.discardSomeReadBytes();
  }

  /** Processes one complete message. Returns false if there is none. */
  private boolean parseNext() throws NbdProtocolException {
    return switch (state) {
      case FLAGS -> readFlags();
      case OPTIONS -> readOption();
      case HANDSHAKE, ADMITTING, FINISHED -> false;
    };
  }

  private boolean readFlags() throws NbdProtocolException {
    if (unread.readableBytes() < Integer.BYTES) return false;
    int flags = unread.readInt();
    if ((flags & ~(NbdProtocol.FIXED_NEWSTYLE | NbdProtocol.NO_ZEROES)) != 0) {
      throw new NbdProtocolException("unknown handshake flags %08x".formatted(flags));
    }
    zeroes = (flags & NbdProtocol.NO_ZEROES) == 0;
    state = State.OPTIONS;
    return true;
  }

  private boolean readOption() throws NbdProtocolException {
    if (unread.readableBytes() < NbdProtocol.OPTION_BYTES) return false;
    int start = unread.readerIndex();
    long magic = unread.getLong(start);
    if (magic != NbdProtocol.OPTION_MAGIC) {
      throw new NbdProtocolException("invalid option magic %016x".formatted(magic));
    }
    long bytes = unread.getUnsignedInt(start + 12);
    if (bytes > limits.optionBytes()) {
      throw new NbdProtocolException("an option of " + bytes + " bytes");
    }
    if (unread.readableBytes() < NbdProtocol.OPTION_BYTES + bytes) return false;
    if (++optionsSeen > limits.options()) {
      throw new NbdProtocolException("more than " + limits.options() + " options");
    }
    int option = unread.getInt(start + 8);
    unread.skipBytes(NbdProtocol.OPTION_BYTES);
    ByteBuf out = context.alloc().buffer();
    boolean sends = false;
    try {
      handleOption(option, unread.readSlice((int) bytes), out);
      sends = out.isReadable();
    } finally {
      if (!sends) out.release();
    }
    if (sends) context.writeAndFlush(out);
    return true;
  }

  private void handleOption(int option, ByteBuf data, ByteBuf out) throws NbdProtocolException {
    int bytes = data.readableBytes();
    boolean always = option == NbdProtocol.OPT_STARTTLS || option == NbdProtocol.OPT_ABORT;
    if (listener.rejectsPlaintext(nbdPeer) && !always) {
      if (option == NbdProtocol.OPT_EXPORT_NAME)
        throw new NbdProtocolException("it did not start TLS");
      OptionHandler.writeError(out, option, NbdProtocol.REP_ERR_TLS_REQD, NEEDS_TLS);
      return;
    }
    switch (option) {
      case NbdProtocol.OPT_EXPORT_NAME -> handleExportName(data);
      case NbdProtocol.OPT_GO, NbdProtocol.OPT_INFO -> onExportChosen(option, data, out);
      case NbdProtocol.OPT_LIST -> options.handleList(out, nbdPeer, bytes);
      case NbdProtocol.OPT_STRUCTURED_REPLY -> options.handleStructuredReply(out, bytes);
      case NbdProtocol.OPT_LIST_META_CONTEXT, NbdProtocol.OPT_SET_META_CONTEXT ->
          options.handleMetaContext(out, option, nbdPeer, data);
      case NbdProtocol.OPT_STARTTLS -> startTls(out, bytes);
      case NbdProtocol.OPT_ABORT -> abort();
      default -> OptionHandler.writeError(out, option, NbdProtocol.REP_ERR_UNSUP, "unknown option");
    }
  }

  private void abort() {
    state = State.FINISHED;
    ByteBuf out = context.alloc().buffer();
    OptionHandler.writeAck(out, NbdProtocol.OPT_ABORT);
    context.writeAndFlush(out).addListener(ChannelFutureListener.CLOSE);
  }

  // ---- TLS

  private void startTls(ByteBuf out, int bytes) throws NbdProtocolException {
    int option = NbdProtocol.OPT_STARTTLS;
    if (bytes != 0 || nbdPeer.subject().isPresent()) {
      String reason = bytes != 0 ? "STARTTLS has no data" : "this is TLS already";
      OptionHandler.writeError(out, option, NbdProtocol.REP_ERR_INVALID, reason);
    } else if (listener.tls().isEmpty()) {
      OptionHandler.writeError(
          out, option, NbdProtocol.REP_ERR_POLICY, "TLS is not available on this connection");
    } else if (unread.isReadable()) {
      // Early plaintext could come from a network attacker, and would be treated as part of the
      // encrypted stream.
      throw new NbdProtocolException("it did not wait for the reply to STARTTLS");
    } else {
      OptionHandler.writeAck(out, option);
      context.writeAndFlush(out.retainedDuplicate());
      out.skipBytes(out.readableBytes());
      options.reset();
      state = State.HANDSHAKE;
      SslHandler tls = listener.tls().get().contexts().forServer(context.alloc());
      context.pipeline().addFirst("tls", tls);
    }
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext from, Object event) throws Exception {
    if (!(event instanceof SslHandshakeCompletionEvent handshake) || state != State.HANDSHAKE) {
      return;
    }
    if (!handshake.isSuccess()) {
      close(DisconnectFormatter.describe(handshake.cause()));
      return;
    }
    nbdPeer = nbdPeer.withSubject(subject());
    state = State.OPTIONS;
  }

  private CertificateSubject subject() throws CertificateException, SSLPeerUnverifiedException {
    SslHandler tls = context.pipeline().get(SslHandler.class);
    ListenerSettings.Tls settings = listener.tls().orElseThrow();
    CertificateSubject subject = TlsHandlerFactory.peerSubject(tls, settings.group());
    if (subject.peer().role() != Role.OPERATOR) return subject;
    String key = PeerUri.keyHash(TlsHandlerFactory.peerCertificate(tls));
    if (!settings.operators().test(key))
      throw new CertificateException(subject.peer().name() + " is not an operator of the group");
    context.channel().attr(OPERATOR_KEY).set(key);
    return subject;
  }

  // ---- choosing an export

  private void handleExportName(ByteBuf data) throws NbdProtocolException {
    String name = data.toString(StandardCharsets.UTF_8);
    ByteBuf errorReply = context.alloc().buffer();
    try {
      Optional<ServedExport> served =
          options.findExport(errorReply, NbdProtocol.OPT_EXPORT_NAME, nbdPeer, name);
      if (served.isEmpty())
        throw new NbdProtocolException("it is not allowed to use export '" + name + "'");
      if (!served.get().tryReserveSlot(context.channel(), limits.connections()))
        throw new NbdProtocolException(tooManyClientsMessage(served.get()));
      requestAdmission(served.get(), NbdProtocol.OPT_EXPORT_NAME);
    } finally {
      errorReply.release();
    }
  }

  private void onExportChosen(int option, ByteBuf data, ByteBuf out) {
    options
        .parseInfoRequest(out, option, data)
        .flatMap(name -> options.findExport(out, option, nbdPeer, name))
        .ifPresent(served -> {
          if (option != NbdProtocol.OPT_GO) {
            options.writeExportInfo(out, option, nbdPeer, served);
          } else if (served.tryReserveSlot(context.channel(), limits.connections())) {
            requestAdmission(served, option);
          } else {
            LOG.warn("{} is refused: {}", nbdPeer.name(), tooManyClientsMessage(served));
            OptionHandler.writeError(
                out, option, NbdProtocol.REP_ERR_POLICY, tooManyClientsMessage(served));
          }
        });
  }

  private String tooManyClientsMessage(ServedExport served) {
    return "%s has %d connections, the limit"
        .formatted(served.export().name(), limits.connections());
  }

  /** Moves the connection to the event loop of the export, where it waits to be admitted. */
  private void requestAdmission(ServedExport served, int option) {
    state = State.ADMITTING;
    pending.remove(this);
    Channel socket = context.channel();
    socket.config().setAutoRead(false);
    Admission admission = new Admission(served, option);
    if (socket.eventLoop().equals(served.loop().eventLoop())) {
      // Deferred until the current read has been processed.
      socket.eventLoop().execute(() -> served.enqueueAdmission(admission));
      return;
    }
    socket
        .deregister()
        .addListener(left ->
            served
                .loop()
                .eventLoop()
                .register(socket)
                .addListener(arrived -> {
                  if (arrived.isSuccess()) served.enqueueAdmission(admission);
                  else socket.close();
                }));
  }

  /** This connection's admission request, handled on the export's event loop. */
  private final class Admission implements ServedExport.PendingClient {
    private final ServedExport served;
    private final int option;

    Admission(ServedExport served, int option) {
      this.served = served;
      this.option = option;
    }

    @Override
    public boolean isConnected() {
      return state == State.ADMITTING && context.channel().isActive();
    }

    @Override
    public TransmissionHandler admit() {
      ByteBuf out = context.alloc().buffer();
      if (option == NbdProtocol.OPT_GO) options.writeExportInfo(out, option, nbdPeer, served);
      else options.writeExportNameReply(out, nbdPeer, served, zeroes);
      context.writeAndFlush(out);
      FlowControl flowControl =
          new FlowControl(limits, inFlight, served.loop(), new ReconnectBarrier(reads), env);
      TransmissionHandler transmission =
          new TransmissionHandler(served, nbdPeer, options.settingsFor(served), flowControl);
      if (nbdPeer.subject().isEmpty()) reads.useSharedBuffers(served.loop().reads());
      state = State.FINISHED;
      context.pipeline().addLast("transmission", transmission);
      LOG.debug("{} uses export {}", nbdPeer.name(), served.export().name());
      return transmission;
    }

    @Override
    public void startReading() {
      context.fireChannelRead(unread.retainedSlice());
      context.fireChannelReadComplete();
      Channel socket = context.channel();
      context.pipeline().remove(NegotiationHandler.this);
      socket.config().setAutoRead(true);
    }

    @Override
    public void reject() {
      close("export " + served.export().name() + " is being closed");
    }
  }

  // ---- shutdown

  /** Closes the connection if it has timed out. Thread-safe. */
  void checkTimeout() {
    if (env.nanoTime() - deadlineNanos >= 0)
      unlessChosen(() -> close("it did not choose an export in time"));
  }

  /** Closes the connection silently, because evictions could flood the log. Thread-safe. */
  void evict() {
    unlessChosen(() -> {
      state = State.FINISHED;
      context.close();
    });
  }

  private void unlessChosen(Runnable end) {
    context
        .channel()
        .eventLoop()
        .execute(() -> {
          if (state.compareTo(State.ADMITTING) < 0) end.run();
        });
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext from, Throwable cause) {
    boolean ours = cause instanceof RuntimeException && !(cause instanceof DecoderException);
    if (ours) LOG.error("while negotiating", cause);
    close(DisconnectFormatter.describe(cause));
  }

  @Override
  public void channelInactive(ChannelHandlerContext from) {
    if (state == State.FINISHED) return;
    state = State.FINISHED;
    LOG.debug("{} disconnected before choosing an export", nbdPeer.name());
  }

  private void close(String reason) {
    context.close();
    if (state == State.FINISHED) return;
    state = State.FINISHED;
    pending.logRejection("NBD connection of " + nbdPeer.name(), reason);
  }

  @Override
  public void handlerRemoved(ChannelHandlerContext from) throws IOException {
    pending.remove(this);
    unread.release();
  }
}
