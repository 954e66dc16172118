package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.chain.Snap;
import io.backstay.fake.MemoryNetwork;
import io.backstay.fake.RecordFixtures;
import io.backstay.metadata.MetadataFile;
import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.LogSession;
import io.backstay.model.OperationKind;
import io.backstay.model.Point;
import io.backstay.model.Reservation;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.platform.ChangeStamp;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Command;
import io.backstay.wire.Frame;
import io.backstay.wire.ImageSource;
import io.backstay.wire.Message;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.SessionUuid;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * An attacker has compromised a server and its key. The attacker can do no more to a volume than
 * its record allows that server, and can block nothing after losing the key (rule U9).
 */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class CompromisedServerTest {
  private static final int BYTES = InMemoryGroup.MIB;
  private static final VolumeRecord RECORD =
      VolumeRecord.builder()
          .version(1)
          .volume("vol0")
          .kind(VolumeKind.LOGGED)
          .sizeBytes(BYTES)
          .device("/data")
          .storage("s0")
          .archives(List.of("a0"))
          .primary("a0")
          .log(Optional.of(RecordFixtures.writeLogConfig("/log", 32L * BYTES, BYTES)))
          .shipping(Optional.of(ShippingSettings.defaults(List.of("p0"))))
          .build();

  @RegisterExtension final InMemoryGroup group = new InMemoryGroup();

  @BeforeEach
  void start() throws Exception {
    group.start();
  }

  private void add(String operation, Work work) throws Exception {
    group.archive.start(operation, 1, work);
    group.archive.await(operation);
  }

  private Channel connect(InMemoryGroup.Server from, Message opening) throws Exception {
    return connect(from, group.archive, opening);
  }

  private Channel connect(InMemoryGroup.Server from, InMemoryGroup.Server to, Message opening)
      throws Exception {
    Channel channel = new MemoryNetwork(group.wire, from.self).connect(to.address);
    channel.send(Frame.of(opening));
    return channel;
  }

  private static DiffSidecar diff(int session, long from, long to) {
    return new DiffSidecar(
        "vol0",
        new LogSession(session, new SessionUuid(7, 7), Optional.of(from), 0),
        Snap.clean(from),
        Snap.clean(to),
        cut(session, from),
        List.of(cut(session, to)),
        false,
        BYTES,
        1,
        List.of("a0"),
        0,
        Bytes.of(new byte[0]),
        Bytes.of(new byte[0]));
  }

  private static Cut cut(int session, long gid) {
    return RecordFixtures.cut(
        session, gid, gid, Instant.EPOCH, Optional.empty(), false, Optional.empty());
  }

  private Message answerTo(DiffSidecar offered) throws Exception {
    try (Channel channel =
        connect(group.proxy, new Message.OpenWdiffs(InMemoryGroup.signed(RECORD)))) {
      assertThat(channel.receive().message()).isInstanceOf(Message.WdiffsReady.class);
      channel.send(Frame.of(new Message.WdiffOffer(Bytes.of(offered.encode()))));
      return channel.receive().message();
    }
  }

  @Test
  void aRemovedProxyCannotSendDiffsWithItsOldRecord() throws Exception {
    add("add", InMemoryGroup.addWork(RECORD));
    assertThat(answerTo(diff(1, 1, 2))).isInstanceOf(Message.WdiffVerdict.class);
    VolumeRecord next =
        RECORD.withLogSettings(
            RECORD.log().orElseThrow(), ShippingSettings.defaults(List.of("p1")));
    add("set", InMemoryGroup.setVolumeWork(next));
    assertRefused(answerTo(diff(1, 2, 3)), ErrorCode.NOT_AUTHORISED);
  }

  private static void assertRefused(Message answer, ErrorCode code) {
    assertThat(answer)
        .isInstanceOfSatisfying(
            Message.Response.class,
            value -> assertThat(((Reply.Refused) value.reply()).error().code()).isEqualTo(code));
  }

  private Channel sendLog(InMemoryGroup.Server from, VolumeRecord record) throws Exception {
    LogSession session = new LogSession(1, new SessionUuid(7, 7), Optional.of(1L), 0);
    Channel log =
        connect(
            from,
            group.proxy,
            new Message.OpenWlog(InMemoryGroup.signed(record), session, 1, LogLayout.LOG_BLOCK));
    assertThat(log.receive().message()).isInstanceOf(Message.WlogReady.class);
    return log;
  }

  @Test
  void aReplacedStorageCannotSendItsLogWithItsOldRecord() throws Exception {
    group.proxy.start();
    VolumeRecord next =
        VolumeRecord.builder()
            .version(2)
            .volume("vol0")
            .kind(VolumeKind.LOGGED)
            .sizeBytes(BYTES)
            .device("/data")
            .storage("s1")
            .archives(List.of("a0"))
            .primary("a0")
            .log(RECORD.log())
            .shipping(RECORD.shipping())
            .build();
    try (Channel open = sendLog(group.storage, RECORD)) {
      sendLog(group.otherStorage, next).close();
      assertRefused(afterIdle(open), ErrorCode.NOT_AUTHORISED);
    }
    try (Channel again = sendLog(group.storage, RECORD)) {
      assertRefused(afterIdle(again), ErrorCode.NOT_AUTHORISED);
    }
  }

  private static Message afterIdle(Channel log) throws Exception {
    log.send(Frame.of(new Message.WlogIdle(1, 1, Instant.EPOCH)));
    return log.receive().message();
  }

  @Test
  void sessionAndPointNumbersCannotBeExhausted() throws Exception {
    add("add", InMemoryGroup.addWork(RECORD));
    for (DiffSidecar far :
        List.of(
            diff(999_999_999, 1, 2),
            diff(1, 1, Long.MAX_VALUE - 1),
            diff(1, 1L << 62, (1L << 62) + 1)))
      assertThatThrownBy(() -> answerTo(far)).isInstanceOf(ChannelClosedException.class);
    assertThatThrownBy(() -> agree(1, Integer.MAX_VALUE)).isInstanceOf(BackstayException.class);
    assertThat(agree(1, 1).number()).isEqualTo(1);
  }

  private Reply.LogSessionNegotiated agree(long epoch, int numberMin) throws Exception {
    return (Reply.LogSessionNegotiated)
        group.archive.service.handle(
            group.storage.self,
            new Command.NegotiateLogSession(
                "run/full", "vol0", epoch, new SessionUuid(1, 1), numberMin, 0));
  }

  /** Otherwise one message with the highest epoch would prevent all later backups. */
  @Test
  void aServerTrustsOnlyEpochsIssuedByTheCatalog() throws Exception {
    group.addVolume(BYTES, 1);
    ErrorInfo fenced = ErrorInfo.of(ErrorCode.FENCED, "no run has this epoch");
    group.catalog = asked -> asked.epoch() > 2 ? new Reply.Refused(fenced) : new Reply.Done();
    assertThatThrownBy(() -> agree(Long.MAX_VALUE, 1)).isInstanceOf(BackstayException.class);
    for (InMemoryGroup.Server server : List.of(group.storage, group.archive))
      assertThatThrownBy(() -> server.start("run/x", Long.MAX_VALUE, group.backupWork()))
          .isInstanceOf(BackstayException.class);
    var image =
        new Message.OpenImage(
            "run/x",
            "vol0",
            Long.MAX_VALUE,
            BYTES,
            ChangeStamp.UNKNOWN,
            new ImageSource.Plain(Optional.empty(), false),
            Optional.empty());
    try (Channel channel = connect(group.storage, image)) {
      assertRefused(channel.receive().message(), ErrorCode.FENCED);
    }
    assertThat(metadata().at("/ledger/epoch").asLong()).isEqualTo(1);
    group.backUp("run/full", 2);
  }

  /** Rule K1: otherwise, an attacker would only have to stop the catalog. */
  @Test
  void onlyPreviouslyAdmittedRunsStartWhileTheCatalogIsUnreachable() throws Exception {
    group.addVolume(BYTES, 1);
    group.reservations =
        List.of(
            new Reservation(
                "vol0", OperationKind.FULL_BACKUP, "full", "run", "hash", 2, Instant.EPOCH));
    group.isCatalogUnreachable = true;
    for (InMemoryGroup.Server server : List.of(group.storage, group.archive))
      for (String operation : List.of("run/x", "other/x"))
        assertThatThrownBy(() -> server.start(operation, Long.MAX_VALUE, group.backupWork()))
            .isInstanceOfSatisfying(
                BackstayException.class,
                e -> assertThat(e.error().code()).isEqualTo(ErrorCode.UNREACHABLE));
    group.backUp("run/full", 2);
  }

  /** Otherwise space could never be freed. */
  @Test
  void pointsAreHeldOnlyForReplicasInTheRecordAndNeverLocked() throws Exception {
    add("add", InMemoryGroup.addWork(RECORD));
    assertThat(refusedHold(group.proxy.self, "replica/a9")).isEqualTo(ErrorCode.NOT_AUTHORISED);
    assertThat(refusedHold(InMemoryGroup.WORKER, "lock/1")).isEqualTo(ErrorCode.NOT_AUTHORISED);
    assertThat(refusedHold(group.proxy.self, "replica/a0"))
        .as("there is no point yet")
        .isEqualTo(ErrorCode.POINT_NOT_FOUND);
  }

  private ErrorCode refusedHold(Peer peer, String holder) throws Exception {
    var hold = new Command.TakeHold(holder, "vol0", 1, Duration.ofHours(1));
    try {
      throw new AssertionError(group.archive.service.handle(peer, hold));
    } catch (BackstayException e) {
      return e.error().code();
    }
  }

  @Test
  void aStorageReleasesOnlyItsOwnHolds() throws Exception {
    group.addVolume(BYTES, 1);
    long gid = group.backUp("run/full", 2).gid();
    group.archive.service.handle(
        InMemoryGroup.WORKER,
        new Command.TakeHold("run/restore", "vol0", gid, Duration.ofHours(1)));
    try (Channel channel =
        connect(group.storage, new Message.OpenPoint("run/restore", "vol0", gid, 0))) {
      while (true) {
        Frame frame = channel.receive();
        frame.payload().close();
        if (frame.message() instanceof Message.ImageEnd)
          channel.send(
              Frame.of(new Message.Committed(gid, Instant.EPOCH, Point.ConsistencyProof.FROZEN)));
      }
    } catch (ChannelClosedException e) {
      assertThat(metadata().path("holds").findValuesAsText("operation")).contains("run/restore");
    }
  }

  private JsonNode metadata() throws IOException {
    return new MetadataFile<>(
            group.archive.disk.directory("/state/volumes/vol0"), "metadata", JsonNode.class)
        .load()
        .orElseThrow();
  }
}
