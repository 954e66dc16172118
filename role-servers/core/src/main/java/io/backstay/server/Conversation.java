package io.backstay.server;

import io.backstay.model.Bytes;
import io.backstay.model.GivenCommand;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.Signed;
import io.backstay.seam.NoSpaceException;
import io.backstay.seam.Time;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Command;
import io.backstay.wire.Frame;
import io.backstay.wire.LongMessages;
import io.backstay.wire.Message;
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
 * transfer. If a request fails, the error is sent as the reply and the connection stays open (rule
 * K7). If a transfer fails, the error is sent to the peer and the connection is closed.
 */
final class Conversation {
  private static final Logger LOG = LoggerFactory.getLogger(Conversation.class);

  /**
   * How long to read and discard the peer's remaining data after refusing a transfer midway.
   * Closing at once would reset the connection, and the peer would not receive the reason.
   */
  private static final Duration LINGER = Duration.ofSeconds(5);

  private final Channel channel;
  private final RoleService service;
  private final ServerSelf self;
  private final HelloHandshake.Agreement agreed;
  private final LongSupplier generation;
  private final MeterRegistry metrics;
  private final Time time;

  private Optional<Refusal> refused = Optional.empty();

  /**
   * @param generation supplies the newest generation of Temporal that this server knows
   */
  Conversation(
      Channel channel,
      HelloHandshake.Agreement agreed,
      LongSupplier generation,
      RoleService service,
      ServerSelf self,
      MeterRegistry metrics,
      Time time) {
    this.channel = channel;
    this.service = service;
    this.self = self;
    this.agreed = agreed;
    this.generation = generation;
    this.metrics = metrics;
    this.time = time;
  }

  /** Returns when the peer has closed the connection. */
  void run() throws IOException, InterruptedException {
    while (answer()) {}
    // The refused message, which may be large, can now be garbage-collected.
    if (refused.isPresent()) leave(refused.get());
  }

  /** Handles the next message. Returns false if that was the last message. */
  private boolean answer() throws IOException, InterruptedException {
    Frame frame = channel.receive();
    frame.payload().close();
    // Only operators send large requests, such as a recovery kit (rule U9).
    Message message =
        frame.message() instanceof Message.Part first && channel.peer().role() == Role.OPERATOR
            ? LongMessages.join(channel, first)
            : frame.message();
    return switch (message) {
      case Message.Request(Command command) -> request(command);
      case Message opening -> transfer(opening);
    };
  }

  private boolean request(Command command) throws IOException, InterruptedException {
    long began = time.nanos();
    Reply reply = reply(command);
    metrics
        .timer(
            "backstay.commands",
            "command",
            command.getClass().getSimpleName(),
            "outcome",
            reply instanceof Reply.Refused refused ? refused.refusal().code().word() : "done")
        .record(Duration.ofNanos(time.nanos() - began));
    try {
      if (LongMessages.mayAnswer(command)) LongMessages.send(channel, new Message.Answer(reply));
      else send(reply);
    } catch (IllegalArgumentException tooLarge) {
      LOG.error("the response to {} is too large", command, tooLarge);
      send(new Reply.Refused(failed("answer", tooLarge)));
    }
    // The peer must reconnect and repeat the handshake, because either side may switch to another
    // history in the meantime.
    return !(reply instanceof Reply.Refused refused)
        || refused.refusal().code() != RefusalCode.HISTORY_DIVERGED;
  }

  /**
   * Numbers and data from different histories must never be mixed, so a peer in another history may
   * only ask about the server itself (rule J3).
   */
  private void requireSameHistory(String attempted) throws RefusedException {
    Optional<String> otherHistory = agreed.otherHistory();
    if (otherHistory.isEmpty()) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.HISTORY_DIVERGED,
                "the two servers have diverged: they follow different histories of the group")
            .attempted(attempted)
            .found("%s follows history %s".formatted(channel.peer().name(), otherHistory.get()))
            .next("run 'backstay doctor' to see which server has diverged and how to fix it"));
  }

  /**
   * Keeps a Temporal server that has been replaced from starting or cancelling anything (rule C13).
   * Checked for each command, because the connection may be older than the move.
   */
  private void requireGeneration(String attempted) throws RefusedException {
    if (agreed.generation().isEmpty()) return;
    long newest = generation.getAsLong();
    if (agreed.generation().get() >= newest) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.UNREACHABLE, "this worker's Temporal server has been replaced")
            .attempted(attempted)
            .found(
                "%s works for generation %d, but the group is in generation %d"
                    .formatted(channel.peer().name(), agreed.generation().get(), newest))
            .next("the worker switches to the new server by itself"));
  }

  private Reply reply(Command command) throws InterruptedException {
    Peer peer = channel.peer();
    try (CommandLabels labels = CommandLabels.of(command)) {
      return switch (command) {
        case Command.Unknown unknown ->
            new Reply.Refused(
                Refusal.of(RefusalCode.UNSUPPORTED, "this server does not recognise the command")
                    .found("a command from a newer release, sent by " + peer.name())
                    .next("upgrade this server"));
        case Command.Describe _ -> self.facts();
        case Command.Rejoin(String history) -> {
          CommandRights.requireRole(peer, command);
          self.rejoin(history);
          yield new Reply.Done();
        }
        case Command.RenewCertificate(Bytes certificate) -> {
          CommandRights.requireRole(peer, command);
          self.renew(certificate.toArray());
          yield new Reply.Done();
        }
        case Command.KeepKit(Bytes kit) -> {
          CommandRights.requireRole(peer, command);
          self.keepKit(kit.toArray());
          yield new Reply.Done();
        }
        case Command.ReadCopy _ -> {
          CommandRights.requireRole(peer, command);
          yield new Reply.CopyOfCatalog(Bytes.of(self.copyOfCatalog()));
        }
        case Command.ChangeOperators(Signed list) -> {
          CommandRights.requireRole(peer, command);
          self.changeOperators(list);
          yield new Reply.Done();
        }
        case Command.ListGivenCommands(int newest) -> {
          CommandRights.requireRole(peer, command);
          yield new Reply.GivenCommands(self.givenCommands().newest(newest));
        }
        case Command.AddGivenCommand(GivenCommand given) -> {
          CommandRights.requireRole(peer, command);
          self.givenCommands().add(given.on(peer.name()));
          yield new Reply.Done();
        }
        case Command.SignOfLife sign -> {
          CommandRights.requireRole(peer, command);
          yield self.hear(peer, sign, channel.remote());
        }
        case Command.OfferInvitation(String line) -> {
          CommandRights.requireRole(peer, command);
          self.offerInvitation(line);
          yield new Reply.Done();
        }
        case Command.ReadCatalog _, Command.DescribeNode _ -> service.answer(peer, command);
        case Command.AskAboutPaths(List<Command> questions) -> {
          CommandRights.requireRole(peer, command);
          List<Reply> replies = new ArrayList<>();
          for (Command question : questions) replies.add(reply(question));
          yield new Reply.Answers(replies);
        }
        case Command known -> {
          requireSameHistory(known.getClass().getSimpleName());
          requireGeneration(known.getClass().getSimpleName());
          yield service.answer(peer, known);
        }
      };
    } catch (RefusedException e) {
      return new Reply.Refused(e.refusal());
    } catch (UnreachableException e) {
      return new Reply.Refused(Refusal.of(RefusalCode.UNREACHABLE, e.getMessage()));
    } catch (IOException | RuntimeException e) {
      String what = command.getClass().getSimpleName();
      LOG.error("{} of {} failed", what, peer.name(), e);
      return new Reply.Refused(failed(what, e));
    }
  }

  private boolean transfer(Message opening) throws IOException, InterruptedException {
    String what = opening.getClass().getSimpleName();
    try {
      requireSameHistory(what);
      service.converse(channel, opening);
      return true;
    } catch (RefusedException e) {
      LOG.info("{} of {} was refused: {}", what, channel.peer().name(), e.refusal().message());
      refused = Optional.of(e.refusal());
    } catch (ChannelClosedException e) {
      throw e;
    } catch (IOException | RuntimeException e) {
      LOG.error("{} of {} failed", what, channel.peer().name(), e);
      refused = Optional.of(failed(what, e));
    }
    return false;
  }

  private static Refusal failed(String what, Exception cause) {
    if (cause instanceof NoSpaceException)
      return Refusal.of(RefusalCode.NO_SPACE, "the server's disk is full")
          .attempted(what)
          .found(cause.getMessage())
          .next(
              "free some space on that disk ('backstay status' shows which one); Backstay then continues automatically");
    return Refusal.of(RefusalCode.SERVER_FAILED, "the server failed to execute the command")
        .attempted(what)
        .found(cause.toString())
        .next("see the server's log; Backstay retries automatically");
  }

  private void leave(Refusal refusal) throws IOException, InterruptedException {
    try (ChannelDeadline deadline = ChannelDeadline.start(channel, LINGER, time)) {
      send(new Reply.Refused(refusal));
      while (true) channel.receive().payload().close();
    } catch (ChannelClosedException e) {
      LOG.debug("{} left: {}", channel.peer().name(), e.getMessage());
    }
  }

  private void send(Reply reply) throws IOException, InterruptedException {
    channel.send(Frame.of(new Message.Answer(reply)));
  }
}
