package io.backstay.server;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.platform.Env;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Message.Hello;
import io.backstay.wire.ProtocolVersion;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;

/**
 * The first messages on a connection: both sides send name, group, protocol versions and history.
 * The connecting side sends first. The accepting side answers with its own Hello, or sends a
 * refusal and closes the connection.
 *
 * <pre>
 *   connecting side                     accepting side
 *   Hello(group, name, versions, history) ------>
 *             <------------------------- Hello(group, name, versions, history), or Answer(Refused)
 * </pre>
 */
public final class HelloHandshake {
  /** A peer that does not complete its Hello within this time is disconnected. */
  static final Duration TIMEOUT = Duration.ofSeconds(10);

  private final Hello ownHello;
  private final GroupState known;
  private final Env env;

  /** What this side knows from the catalog. */
  public interface GroupState {
    /** The group history that this side belongs to. */
    Optional<String> groupHistoryId();

    /** Whether the other end of the channel belongs to the group. */
    default boolean hasMember(Channel other) {
      return true;
    }

    /** The generation of the group's Temporal server. */
    default long temporalGeneration() {
      return 0;
    }

    /** For a worker, the generation that it works for. */
    default Optional<Long> workerGeneration() {
      return Optional.empty();
    }

    /** The group's protocol version. Servers that do not support it are rejected. */
    default int protocolVersion() {
      return ProtocolVersion.VERSION_MIN;
    }

    /**
     * Rereads the catalog. Called when the peer is unknown or its history differs from ours,
     * because the catalog may have added a server or started a new history.
     */
    default void refresh() throws InterruptedException {}
  }

  /** For a process without a copy of the catalog. */
  public HelloHandshake(String group, String name, String software, Env env) {
    this(group, name, software, Optional::empty, env);
  }

  /**
   * @param software display name, such as "backstay 0.1.0"
   */
  public HelloHandshake(String group, String name, String software, GroupState known, Env env) {
    this(
        new Hello(
            group,
            name,
            ProtocolVersion.VERSION_MIN,
            ProtocolVersion.VERSION_MAX,
            software,
            Optional.empty()),
        known,
        env);
  }

  /** For tests: simulates a release that supports different protocol versions. */
  HelloHandshake(Hello ownHello, GroupState known, Env env) {
    Names.requireValid("group", ownHello.group());
    Names.requireValid("server", ownHello.name());
    this.ownHello = ownHello;
    this.known = Objects.requireNonNull(known, "known");
    this.env = Objects.requireNonNull(env, "env");
  }

  private Hello ownHello() {
    return new Hello(
        ownHello.group(),
        ownHello.name(),
        Math.max(ownHello.versionMin(), known.protocolVersion()),
        ownHello.versionMax(),
        ownHello.software(),
        known.groupHistoryId(),
        known.workerGeneration());
  }

  /**
   * The result of the handshake.
   *
   * @param version the highest version that both sides support
   * @param software the peer's software
   * @param otherHistory the peer's history, if it differs from this side's
   * @param generation the generation that the peer works for, if it is a worker
   */
  public record Result(
      int version, String software, Optional<String> otherHistory, Optional<Long> generation) {}

  /**
   * Sends Hello on an outgoing connection. Leaves the channel open, even on an exception.
   *
   * @throws BackstayException if either side refuses: wrong-group, unsupported, not-authorised
   */
  public Result initiate(Channel channel)
      throws BackstayException, IOException, InterruptedException {
    Message first;
    try (ChannelDeadline deadline = ChannelDeadline.start(channel, TIMEOUT, env)) {
      channel.send(Frame.of(ownHello()));
      first = receiveFirst(channel, deadline);
    }
    return switch (first) {
      case Hello theirs -> negotiate(channel, theirs);
      case Message.Response(Reply.Refused refused) -> throw new BackstayException(refused.error());
      case Message other -> throw unexpectedMessageError(channel, other);
    };
  }

  /**
   * Answers the Hello on an incoming connection. Leaves the channel open, even on an exception. A
   * refusal is sent to the peer before it is thrown.
   *
   * @throws BackstayException as for {@link #initiate}
   */
  public Result accept(Channel channel)
      throws BackstayException, IOException, InterruptedException {
    try (ChannelDeadline deadline = ChannelDeadline.start(channel, TIMEOUT, env)) {
      Message first = receiveFirst(channel, deadline);
      if (!(first instanceof Hello theirs)) throw unexpectedMessageError(channel, first);
      try {
        boolean isAhead = theirs.generation().orElse(0L) > known.temporalGeneration();
        if (isOther(theirs) || isAhead || !known.hasMember(channel)) known.refresh();
        Result result = negotiate(channel, theirs);
        requireMember(channel);
        channel.send(Frame.of(ownHello()));
        return result;
      } catch (BackstayException e) {
        channel.send(Frame.of(new Message.Response(new Reply.Refused(e.error()))));
        throw e;
      }
    }
  }

  private Result negotiate(Channel channel, Hello theirs) throws BackstayException {
    if (!theirs.group().equals(ownHello.group())
        || !theirs.group().equals(channel.peer().group())) {
      throw rejectionError(
          ErrorCode.WRONG_GROUP,
          "%s belongs to group %s, but %s belongs to group %s"
              .formatted(theirs.name(), theirs.group(), ownHello.name(), ownHello.group()),
          "connect to a server in the same group");
    }
    if (!theirs.name().equals(channel.peer().name())) {
      throw rejectionError(
          ErrorCode.NOT_AUTHORISED,
          "the peer identifies itself as %s, but its certificate belongs to %s"
              .formatted(theirs.name(), channel.peer().name()),
          "install a certificate that matches the server's name");
    }
    Hello mine = ownHello();
    int version = Math.min(mine.versionMax(), theirs.versionMax());
    if (version < Math.max(mine.versionMin(), theirs.versionMin())) {
      throw rejectionError(
          ErrorCode.UNSUPPORTED,
          "%s (%s) supports protocol versions %d to %d, but %s (%s) supports %d to %d"
              .formatted(
                  theirs.name(),
                  theirs.software(),
                  theirs.versionMin(),
                  theirs.versionMax(),
                  mine.name(),
                  mine.software(),
                  mine.versionMin(),
                  mine.versionMax()),
          "upgrade in this order: catalog, archives, proxies, storage servers, workers,"
              + " command-line client");
    }
    return new Result(
        version,
        theirs.software(),
        isOther(theirs) ? theirs.history() : Optional.empty(),
        theirs.generation());
  }

  long temporalGeneration() {
    return known.temporalGeneration();
  }

  boolean isMember(Channel other) {
    return known.hasMember(other);
  }

  private void requireMember(Channel other) throws BackstayException {
    if (isMember(other)) return;
    throw ErrorCode.NOT_AUTHORISED
        .exception("%s does not belong to the group".formatted(other.peer().name()))
        .attempted("say Hello")
        .found("the catalog has no server with this name and this key")
        .next(
            "to add that server's host to the group, run this on the first host: backstay"
                + " host invite HOST");
  }

  private boolean isOther(Hello theirs) {
    Optional<String> mine = known.groupHistoryId();
    return mine.isPresent() && theirs.history().isPresent() && !mine.equals(theirs.history());
  }

  private static BackstayException rejectionError(ErrorCode code, String found, String next) {
    String message =
        code == ErrorCode.UNSUPPORTED
            ? "the two releases have no common protocol version"
            : "the two servers belong to different groups, or one has the wrong certificate";
    return code.exception(message).attempted("say Hello").found(found).next(next);
  }

  private static IOException unexpectedMessageError(Channel channel, Message first) {
    return new IOException(
        "the first message from %s was a %s; expected a Hello"
            .formatted(channel.peer().name(), first.getClass().getSimpleName()));
  }

  private static Message receiveFirst(Channel channel, ChannelDeadline deadline)
      throws IOException, InterruptedException {
    try {
      Frame frame = channel.receive();
      frame.payload().close();
      return frame.message();
    } catch (ChannelClosedException e) {
      if (!deadline.hasExpired()) throw e;
      throw new ChannelClosedException(
          "no Hello message received within " + TIMEOUT.toSeconds() + " s", e);
    }
  }
}
