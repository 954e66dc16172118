package io.backstay.server;

import io.backstay.model.Names;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Time;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Message.Hello;
import io.backstay.wire.Protocol;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;

/**
 * The first messages on a connection: both sides send name, group, protocol versions and history
 * (rules K1, K7, J3). The connecting side sends first. The accepting side answers with its own
 * Hello, or sends a refusal and closes the connection.
 *
 * <pre>
 *   connecting side                     accepting side
 *   Hello(group, name, versions, history) ------>
 *             <------------------------- Hello(group, name, versions, history), or Answer(Refused)
 * </pre>
 */
public final class HelloHandshake {
  /** A peer that does not complete its Hello within this time is disconnected. */
  static final Duration LIMIT = Duration.ofSeconds(10);

  private final Hello own;
  private final KnownGroup known;
  private final Time time;

  /** What this side knows from the catalog. */
  public interface KnownGroup {
    /** The group history that this side belongs to. */
    Optional<String> history();

    /** Whether the other end of the channel belongs to the group (rule N4). */
    default boolean hasMember(Channel other) {
      return true;
    }

    /** The generation of the group's Temporal server (rule C13). */
    default long generation() {
      return 0;
    }

    /** For a worker, the generation that it works for. */
    default Optional<Long> ownGeneration() {
      return Optional.empty();
    }

    /** The group's protocol version. Servers that do not support it are rejected (rule N12). */
    default int protocol() {
      return Protocol.VERSION_MIN;
    }

    /**
     * Rereads the catalog. Called when the peer is unknown or its history differs from ours,
     * because the catalog may have added a server or started a new history.
     */
    default void refresh() throws InterruptedException {}
  }

  /** For a process without a copy of the catalog. */
  public HelloHandshake(String group, String name, String software, Time time) {
    this(group, name, software, Optional::empty, time);
  }

  /**
   * @param software display name, such as "backstay 0.1.0"
   */
  public HelloHandshake(String group, String name, String software, KnownGroup known, Time time) {
    this(
        new Hello(
            group, name, Protocol.VERSION_MIN, Protocol.VERSION_MAX, software, Optional.empty()),
        known,
        time);
  }

  /** For tests: simulates a release that supports different protocol versions. */
  HelloHandshake(Hello own, KnownGroup known, Time time) {
    Names.require("group", own.group());
    Names.require("server", own.name());
    this.own = own;
    this.known = Objects.requireNonNull(known, "known");
    this.time = Objects.requireNonNull(time, "time");
  }

  private Hello own() {
    return new Hello(
        own.group(),
        own.name(),
        Math.max(own.versionMin(), known.protocol()),
        own.versionMax(),
        own.software(),
        known.history(),
        known.ownGeneration());
  }

  /**
   * The result of the handshake.
   *
   * @param version the highest version that both sides support
   * @param software the peer's software
   * @param otherHistory the peer's history, if it differs from this side's
   * @param generation the generation that the peer works for, if it is a worker
   */
  public record Agreement(
      int version, String software, Optional<String> otherHistory, Optional<Long> generation) {}

  /**
   * Sends Hello on an outgoing connection. Leaves the channel open, even on an exception.
   *
   * @throws RefusedException if either side refuses: wrong-group, unsupported, not-authorised
   */
  public Agreement greet(Channel channel)
      throws RefusedException, IOException, InterruptedException {
    Message first;
    try (ChannelDeadline deadline = ChannelDeadline.start(channel, LIMIT, time)) {
      channel.send(Frame.of(own()));
      first = first(channel, deadline);
    }
    return switch (first) {
      case Hello theirs -> agree(channel, theirs);
      case Message.Answer(Reply.Refused refused) -> throw new RefusedException(refused.refusal());
      case Message other -> throw unexpected(channel, other);
    };
  }

  /**
   * Answers the Hello on an incoming connection. Leaves the channel open, even on an exception. A
   * refusal is sent to the peer before it is thrown.
   *
   * @throws RefusedException as for {@link #greet}
   */
  public Agreement answer(Channel channel)
      throws RefusedException, IOException, InterruptedException {
    try (ChannelDeadline deadline = ChannelDeadline.start(channel, LIMIT, time)) {
      Message first = first(channel, deadline);
      if (!(first instanceof Hello theirs)) throw unexpected(channel, first);
      try {
        boolean isAhead = theirs.generation().orElse(0L) > known.generation();
        if (isOther(theirs) || isAhead || !known.hasMember(channel)) known.refresh();
        Agreement agreement = agree(channel, theirs);
        requireMember(channel);
        channel.send(Frame.of(own()));
        return agreement;
      } catch (RefusedException e) {
        channel.send(Frame.of(new Message.Answer(new Reply.Refused(e.refusal()))));
        throw e;
      }
    }
  }

  private Agreement agree(Channel channel, Hello theirs) throws RefusedException {
    if (!theirs.group().equals(own.group()) || !theirs.group().equals(channel.peer().group())) {
      throw refused(
          RefusalCode.WRONG_GROUP,
          "%s belongs to group %s, but %s belongs to group %s"
              .formatted(theirs.name(), theirs.group(), own.name(), own.group()),
          "connect to a server in the same group");
    }
    if (!theirs.name().equals(channel.peer().name())) {
      throw refused(
          RefusalCode.NOT_AUTHORISED,
          "the peer identifies itself as %s, but its certificate belongs to %s"
              .formatted(theirs.name(), channel.peer().name()),
          "install a certificate that matches the server's name");
    }
    Hello mine = own();
    int version = Math.min(mine.versionMax(), theirs.versionMax());
    if (version < Math.max(mine.versionMin(), theirs.versionMin())) {
      throw refused(
          RefusalCode.UNSUPPORTED,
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
    return new Agreement(
        version,
        theirs.software(),
        isOther(theirs) ? theirs.history() : Optional.empty(),
        theirs.generation());
  }

  long generation() {
    return known.generation();
  }

  boolean isMember(Channel other) {
    return known.hasMember(other);
  }

  private void requireMember(Channel other) throws RefusedException {
    if (isMember(other)) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.NOT_AUTHORISED,
                "%s does not belong to the group".formatted(other.peer().name()))
            .attempted("say Hello")
            .found("the catalog has no server with this name and this key")
            .next(
                "to add that server's host to the group, run this on the first host: backstay"
                    + " host invite HOST"));
  }

  private boolean isOther(Hello theirs) {
    Optional<String> mine = known.history();
    return mine.isPresent() && theirs.history().isPresent() && !mine.equals(theirs.history());
  }

  private static RefusedException refused(RefusalCode code, String found, String next) {
    String message =
        code == RefusalCode.UNSUPPORTED
            ? "the two releases have no common protocol version"
            : "the two servers belong to different groups, or one has the wrong certificate";
    return new RefusedException(
        Refusal.of(code, message).attempted("say Hello").found(found).next(next));
  }

  private static IOException unexpected(Channel channel, Message first) {
    return new IOException(
        "the first message from %s was a %s; expected a Hello"
            .formatted(channel.peer().name(), first.getClass().getSimpleName()));
  }

  private static Message first(Channel channel, ChannelDeadline deadline)
      throws IOException, InterruptedException {
    try {
      Frame frame = channel.receive();
      frame.payload().close();
      return frame.message();
    } catch (ChannelClosedException e) {
      if (!deadline.passed()) throw e;
      throw new ChannelClosedException(
          "no Hello message received within " + LIMIT.toSeconds() + " s", e);
    }
  }
}
