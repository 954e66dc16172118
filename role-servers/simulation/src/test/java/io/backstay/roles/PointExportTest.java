package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static io.backstay.roles.InMemoryGroup.WORKER;
import static io.backstay.roles.InMemoryGroup.grant;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.archive.images.ImageInspector;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationReport;
import io.backstay.model.Role;
import io.backstay.model.Work;
import io.backstay.nbd.BlockingExportClient;
import io.backstay.nbd.Errno;
import io.backstay.nbd.Export;
import io.backstay.wire.Command;
import io.backstay.wire.ExportInfo;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Rule X8: an archive serves a point immediately, and keeps it while it is served. */
@Timeout(value = 20, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class PointExportTest {
  private static final int SIZE = 5 * MIB + 3 * 512;
  private static final Peer OPERATOR = new Peer("g", "operator", Role.OPERATOR);

  @RegisterExtension final InMemoryGroup group = new InMemoryGroup();
  private byte[] first;

  @BeforeEach
  void backUpTwice() throws Exception {
    group.start();
    first = group.addVolume(SIZE, 7);
    group.backUp("r1/backup", 2);
    group.rewriteSource(SIZE, 8);
    group.backUp("r2/backup", 3);
  }

  private ExportInfo export(long gid, String name, boolean writable) throws Exception {
    Command open = new Command.OpenExport("vol0", gid, name, writable);
    return ((Reply.Exports) group.archive.service.handle(OPERATOR, open)).exports().getFirst();
  }

  private BlockingExportClient client(String name) {
    while (group.archive.endpoint.export(name) == null) Thread.onSpinWait();
    return new BlockingExportClient(group.archive.endpoint.export(name));
  }

  private ErrorCode errorCode(Peer peer, Command command) {
    ErrorCode[] code = new ErrorCode[1];
    assertThatThrownBy(() -> group.archive.service.handle(peer, command))
        .isInstanceOfSatisfying(BackstayException.class, e -> code[0] = e.error().code());
    return code[0];
  }

  private static Command delete(String operation, long gid) {
    return new Command.StartOperation(
        operation,
        "vol0",
        4,
        new Work.DeletePoint(gid, Optional.of(grant("delete-point", Long.toString(gid), "n1"))));
  }

  @Test
  void aFlippedBitIsNeverServedButTheRestIs() throws Exception {
    int at = 0;
    while (first[at] == 0) at++;
    export(0, "then", false);
    ImageInspector.flipBit(group.archive.disk, "/state/volumes/vol0/image-000000", at, 3);
    ByteBuffer into = ByteBuffer.allocateDirect(512);
    CompletableFuture<Integer> answer = new CompletableFuture<>();
    int now = group.archive.endpoint.export("then").read(at / 512 * 512L, into, answer::complete);
    assertThat(now == Export.DEFERRED ? answer.join() : now).isEqualTo(Errno.EIO);
    int behind = (at / 65536 + 1) * 65536;
    assertThat(client("then").read(behind, 4 * MIB))
        .isEqualTo(Arrays.copyOfRange(first, behind, behind + 4 * MIB));
  }

  /** Rule X10. */
  @Test
  void anExportedPointAndItsVolumeCannotBeDeletedUntilItIsClosed() throws Exception {
    export(0, "then", false);
    group.archive.killAndRestart();
    assertThat(errorCode(OPERATOR, delete("r3/delete", 0))).isEqualTo(ErrorCode.HELD);
    Work deletion = new Work.DeleteVolume(Optional.of(grant("delete-volume", "", "n2")));
    assertThat(
            errorCode(
                OPERATOR, new Command.StartOperation("r3/delete-volume", "vol0", 4, deletion)))
        .isEqualTo(ErrorCode.HELD);
    group.archive.service.handle(OPERATOR, new Command.CloseExport("vol0", "then"));
    group.archive.service.handle(OPERATOR, delete("r4/delete", 0));
    assertThat(group.archive.await("r4/delete").state()).isEqualTo(OperationReport.State.DONE);
    assertThat(errorCode(OPERATOR, new Command.OpenExport("vol0", 0, "then", false)))
        .isEqualTo(ErrorCode.POINT_NOT_FOUND);
    assertThat(errorCode(OPERATOR, new Command.OpenExport("vol1", 0, "then", false)))
        .isEqualTo(ErrorCode.UNKNOWN_VOLUME);
  }

  /** Rule K5. */
  @Test
  void onlyOperatorsCanExport() throws Exception {
    Peer storage = new Peer("g", "s0", Role.STORAGE);
    Command open = new Command.OpenExport("vol0", 1, "now", false);
    Command close = new Command.CloseExport("vol0", "now");
    for (Peer other : List.of(storage, WORKER))
      assertThat(errorCode(other, open)).isEqualTo(ErrorCode.NOT_AUTHORISED);
    group.archive.service.handle(OPERATOR, open);
    assertThat(errorCode(WORKER, close)).isEqualTo(ErrorCode.NOT_AUTHORISED);
    Command list = new Command.ListExports(Optional.of("vol0"));
    assertThat(((Reply.Exports) group.archive.service.handle(OPERATOR, list)).exports())
        .extracting(ExportInfo::name)
        .containsExactly("now");
    group.archive.service.handle(OPERATOR, close);
  }
}
