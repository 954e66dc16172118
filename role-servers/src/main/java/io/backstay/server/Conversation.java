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
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Answers the requests of one connection, one after the other, or hands the connection to the role
 * for a transfer. If a request fails, the error is its answer and the connection stays open (rule
 * K7). If a transfer fails, the peer gets the error and the connection ends.
 */
final class Conversation {
  private static final Logger LOG = LoggerFactory.getLogger(Conversation.class);

  /**
   * After a refusal in the middle of a transfer, the peer's remaining data are read and discarded
   * for this time. If the connection were closed at once, it would be reset, and the peer would not
   * get the reason.
   */
  private static final Duration LINGER = Duration.ofSeconds(5);

  private final Channel channel;
  private final RoleService service;
  private final ServerSelf self;
  private final Optional<String> otherHistory;
  private final MeterRegistry metrics;
  private final Time time;

  /** Why the last transfer was refused. */
  private Optional<Refusal> refused = Optional.empty();

  /**
   * @param otherHistory the history of the peer, if it is in another one than this server
   */
  Conversation(
      Channel channel,
      Optional<String> otherHistory,
      RoleService service,
      ServerSelf self,
      MeterRegistry metrics,
      Time time) {
    this.channel = channel;
    this.service = service;
    this.self = self;
    this.otherHistory = otherHistory;
    this.metrics = metrics;
    this.time = time;
  }

  /** Returns when the peer has closed the connection. */
  void run() throws IOException, InterruptedException {
    while (answer()) {}
    // From here on, nothing refers to the refused message, which may need much memory.
    if (refused.isPresent()) leave(refused.get());
  }

  /** Answers the next message. Returns false if it was the last one. */
  private boolean answer() throws IOException, InterruptedException {
    Frame frame = channel.receive();
    frame.payload().close();
    // Only operators send long requests, such as a recovery kit (rule U9).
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
      LOG.error("the answer to {} is too large", command, tooLarge);
      send(new Reply.Refused(failed("answer", tooLarge)));
    }
    // The peer has to say Hello again on a new connection, because one side may have changed its
    // history by then.
    return !(reply instanceof Reply.Refused refused)
        || refused.refusal().code() != RefusalCode.OTHER_HISTORY;
  }

  /**
   * Numbers and data of different histories must never be mixed. So only questions about the
   * servers themselves are answered (rule J3).
   */
  private void requireSameHistory(String attempted) throws RefusedException {
    if (otherHistory.isEmpty()) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.OTHER_HISTORY,
                "the two servers are in different histories of the group")
            .attempted(attempted)
            .found("%s is in history %s".formatted(channel.peer().name(), otherHistory.get()))
            .next("backstay doctor shows which server differs, and what to do"));
  }

  private Reply reply(Command command) throws InterruptedException {
    Peer peer = channel.peer();
    try (CommandLabels labels = CommandLabels.of(command)) {
      return switch (command) {
        case Command.Unknown unknown ->
            new Reply.Refused(
                Refusal.of(RefusalCode.UNSUPPORTED, "this server does not know that command")
                    .found("a command of a newer release, sent by " + peer.name())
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
        case Command.ReadCatalog read -> service.answer(peer, read);
        case Command.AskAboutPaths(List<Command> questions) -> {
          CommandRights.requireRole(peer, command);
          List<Reply> replies = new ArrayList<>();
          for (Command question : questions) replies.add(reply(question));
          yield new Reply.Answers(replies);
        }
        case Command known -> {
          requireSameHistory(known.getClass().getSimpleName());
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
        .next("see the server's log; Backstay tries again automatically");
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
