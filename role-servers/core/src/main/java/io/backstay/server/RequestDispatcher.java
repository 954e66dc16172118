package io.backstay.server;

import io.backstay.model.AuditEntry;
import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Role;
import io.backstay.model.SignedContent;
import io.backstay.platform.Env;
import io.backstay.platform.NoSpaceException;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Command;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.MultipartMessages;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.UnreachableException;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Answers the requests on one connection in sequence, or hands the connection to the role for a
 * transfer. If a request fails, the error is sent as the reply and the connection stays open. If a
 * transfer fails, the error is sent to the peer and the connection is closed.
 */
final class RequestDispatcher {
  private static final Logger LOG = LoggerFactory.getLogger(RequestDispatcher.class);

  /**
   * How long to read and discard the peer's remaining data after refusing a transfer midway.
   * Closing at once would reset the connection, and the peer would not receive the reason.
   */
  private static final Duration LINGER = Duration.ofSeconds(5);

  private final Channel channel;
  private final RoleService service;
  private final CommonRequestHandler self;
  private final HelloHandshake.Result handshake;
  private final LongSupplier generation;
  private final MeterRegistry metrics;
  private final Env env;

  private Optional<ErrorInfo> refused = Optional.empty();

  /**
   * @param generation supplies the newest generation of Temporal that this server knows
   */
  RequestDispatcher(
      Channel channel,
      HelloHandshake.Result handshake,
      LongSupplier generation,
      RoleService service,
      CommonRequestHandler self,
      MeterRegistry metrics,
      Env env) {
    this.channel = channel;
    this.service = service;
    this.self = self;
    this.handshake = handshake;
    this.generation = generation;
    this.metrics = metrics;
    this.env = env;
  }

  /** Returns when the peer has closed the connection. */
  void run() throws IOException, InterruptedException {
    while (handleMessage()) {}
    // The refused message, which may be large, can now be garbage-collected.
    if (refused.isPresent()) closeWithError(refused.get());
  }

  /** Handles the next message. Returns false if that was the last message. */
  private boolean handleMessage() throws IOException, InterruptedException {
    Frame frame = channel.receive();
    frame.payload().close();
    // Only operators send large requests, such as a recovery kit.
    Message message =
        frame.message() instanceof Message.Fragment first && channel.peer().role() == Role.OPERATOR
            ? MultipartMessages.reassemble(channel, first)
            : frame.message();
    return switch (message) {
      case Message.Request(Command command) -> handleRequest(command);
      case Message opening -> handleTransfer(opening);
    };
  }

  private boolean handleRequest(Command command) throws IOException, InterruptedException {
    long began = env.nanoTime();
    Reply reply = reply(command);
    metrics
        .timer(
            "backstay.commands",
            "command",
            command.getClass().getSimpleName(),
            "outcome",
            reply instanceof Reply.Refused refused ? refused.error().code().externalName() : "done")
        .record(Duration.ofNanos(env.nanoTime() - began));
    try {
      if (MultipartMessages.allowsMultipartReply(command))
        MultipartMessages.send(channel, new Message.Response(reply));
      else send(reply);
    } catch (IllegalArgumentException tooLarge) {
      LOG.error("the response to {} is too large", command, tooLarge);
      send(new Reply.Refused(toError("answer", tooLarge)));
    }
    // The peer must reconnect and repeat the handshake, because either side may switch to another
    // history in the meantime.
    return !(reply instanceof Reply.Refused refused)
        || refused.error().code() != ErrorCode.HISTORY_DIVERGED;
  }

  /**
   * Numbers and data from different histories must never be mixed, so a peer in another history may
   * only ask about the server itself.
   */
  private void requireSameHistory(String attempted) throws BackstayException {
    Optional<String> otherHistory = handshake.otherHistory();
    if (otherHistory.isEmpty()) return;
    throw ErrorCode.HISTORY_DIVERGED
        .exception("the two servers have diverged: they follow different histories of the group")
        .attempted(attempted)
        .found("%s follows history %s".formatted(channel.peer().name(), otherHistory.get()))
        .next("run 'backstay doctor' to see which server has diverged and how to fix it");
  }

  /**
   * Keeps a Temporal server that has been replaced from starting or cancelling anything. Checked
   * for each command, because the connection may be older than the move.
   */
  private void requireGeneration(String attempted) throws BackstayException {
    if (handshake.generation().isEmpty()) return;
    long newest = generation.getAsLong();
    if (handshake.generation().get() >= newest) return;
    throw ErrorCode.UNREACHABLE
        .exception("this worker's Temporal server has been replaced")
        .attempted(attempted)
        .found(
            "%s works for generation %d, but the group is in generation %d"
                .formatted(channel.peer().name(), handshake.generation().get(), newest))
        .next("the worker switches to the new server by itself");
  }

  private Reply reply(Command command) throws InterruptedException {
    Peer peer = channel.peer();
    try (CommandLogContext labels = CommandLogContext.of(command)) {
      return switch (command) {
        case Command.Unknown unknown ->
            new Reply.Refused(
                ErrorInfo.of(ErrorCode.UNSUPPORTED, "this server does not recognise the command")
                    .found("a command from a newer release, sent by " + peer.name())
                    .next("upgrade this server"));
        case Command.DescribeServer _ -> self.info();
        case Command.Rejoin(String history) -> {
          CommandAuthoriser.requireRole(peer, command);
          self.adoptGroupHistory(history);
          yield new Reply.Done();
        }
        case Command.RenewCertificate(Bytes certificate) -> {
          CommandAuthoriser.requireRole(peer, command);
          self.installRenewedCertificate(certificate.toArray());
          yield new Reply.Done();
        }
        case Command.StoreRecoveryKit(Bytes kit) -> {
          CommandAuthoriser.requireRole(peer, command);
          self.storeKit(kit.toArray());
          yield new Reply.Done();
        }
        case Command.ReadCatalogCopy _ -> {
          CommandAuthoriser.requireRole(peer, command);
          yield new Reply.CopyOfCatalog(Bytes.of(self.copyOfCatalog()));
        }
        case Command.ChangeOperators(SignedContent list) -> {
          CommandAuthoriser.requireRole(peer, command);
          self.replaceOperators(list);
          yield new Reply.Done();
        }
        case Command.ListAuditEntries(int newest) -> {
          CommandAuthoriser.requireRole(peer, command);
          yield new Reply.AuditEntries(self.auditLog().newest(newest));
        }
        case Command.AddAuditEntry(AuditEntry given) -> {
          CommandAuthoriser.requireRole(peer, command);
          self.auditLog().add(given.withHost(peer.name()));
          yield new Reply.Done();
        }
        case Command.CloneDetectionHeartbeat sign -> {
          CommandAuthoriser.requireRole(peer, command);
          yield self.handleCloneHeartbeat(peer, sign, channel.remoteAddress());
        }
        case Command.OfferInvitation(String line) -> {
          CommandAuthoriser.requireRole(peer, command);
          self.storeInvitation(line);
          yield new Reply.Done();
        }
        case Command.ReadCatalog _, Command.DescribeCatalogNode _ -> service.handle(peer, command);
        case Command.QueryPaths(List<Command> questions) -> {
          CommandAuthoriser.requireRole(peer, command);
          List<Reply> replies = new ArrayList<>();
          for (Command question : questions) replies.add(reply(question));
          yield new Reply.PathReplies(replies);
        }
        case Command known -> {
          requireSameHistory(known.getClass().getSimpleName());
          requireGeneration(known.getClass().getSimpleName());
          yield service.handle(peer, known);
        }
      };
    } catch (BackstayException e) {
      return new Reply.Refused(e.error());
    } catch (UnreachableException e) {
      return new Reply.Refused(ErrorInfo.of(ErrorCode.UNREACHABLE, e.getMessage()));
    } catch (IOException | RuntimeException e) {
      String what = command.getClass().getSimpleName();
      LOG.error("{} of {} failed", what, peer.name(), e);
      return new Reply.Refused(toError(what, e));
    }
  }

  private boolean handleTransfer(Message opening) throws IOException, InterruptedException {
    String what = opening.getClass().getSimpleName();
    try {
      requireSameHistory(what);
      service.handleTransfer(channel, opening);
      return true;
    } catch (BackstayException e) {
      LOG.info("{} of {} was refused: {}", what, channel.peer().name(), e.error().message());
      refused = Optional.of(e.error());
    } catch (ChannelClosedException e) {
      throw e;
    } catch (IOException | RuntimeException e) {
      LOG.error("{} of {} failed", what, channel.peer().name(), e);
      refused = Optional.of(toError(what, e));
    }
    return false;
  }

  private static ErrorInfo toError(String what, Exception cause) {
    if (cause instanceof NoSpaceException)
      return ErrorInfo.of(ErrorCode.NO_SPACE, "the server's disk is full")
          .attempted(what)
          .found(cause.getMessage())
          .next(
              "free some space on that disk ('backstay status' shows which one); Backstay then continues automatically");
    return ErrorInfo.of(ErrorCode.SERVER_FAILED, "the server failed to execute the command")
        .attempted(what)
        .found(cause.toString())
        .next("see the server's log; Backstay retries automatically");
  }

  private void closeWithError(ErrorInfo error) throws IOException, InterruptedException {
    try (ChannelDeadline deadline = ChannelDeadline.start(channel, LINGER, env)) {
      send(new Reply.Refused(error));
      while (true) channel.receive().payload().close();
    } catch (ChannelClosedException e) {
      LOG.debug("{} left: {}", channel.peer().name(), e.getMessage());
    }
  }

  private void send(Reply reply) throws IOException, InterruptedException {
    channel.send(Frame.of(new Message.Response(reply)));
  }
}
