package io.backstay.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.images.ImageFixture;
import io.backstay.archive.images.ImageInspector;
import io.backstay.archive.images.ImageRef;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.HealRequest;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Damage and full disks in an archive whose volumes share their bases (rules Z5 and Z7). */
class CloneScenariosIT {
  private static final int DATA_BYTES = (900 << 10) + 512;

  /** The first one owns the bases. */
  private static List<CloneVolume> addClones(CloneWorld world, String... replicas)
      throws Exception {
    List<CloneVolume> clones = new ArrayList<>();
    for (String name : List.of("a", "b", "c"))
      clones.add(new CloneVolume(world, name, DATA_BYTES, List.of(replicas)));
    world.awaitIdle();
    assertThat(world.checkSharing()).isEqualTo(4);
    return clones;
  }

  /** Only one clone reads the damage, but all must report it. */
  private static void damageBase(CloneWorld world, CloneVolume reader) throws Exception {
    world.archiveHost.inspect(_ -> {
      ImageInspector.flipBit(
          world.archiveHost.disk(), "/state/volumes/a/image-000000", ImageRef.SECTION_BYTES, 1);
      return null;
    });
    assertThat(
            world.attempt(
                reader.name, world.scripts.verify(reader.name, reader.points.lastKey(), 0)))
        .isInstanceOf(SimulatedRunOutcome.Refused.class);
    world.awaitIdle();
    assertThat(world.listVolumes())
        .hasSize(3)
        .allMatch(volume -> volume.findProblem(ReportedProblem.Kind.DAMAGED).isPresent());
  }

  @Test
  void eachCloneHealsADamagedBaseFromAnotherArchiveAndSharesAgain() {
    CloneWorld.run(
        1,
        2,
        world -> {
          List<CloneVolume> clones = addClones(world, "a1");
          for (CloneVolume clone : clones) clone.run(RecordFixtures.replicate("a1", 0));
          damageBase(world, clones.get(1));

          for (CloneVolume clone : clones) {
            clone.run(new HealRequest("a1"));
            world.awaitIdle();
          }

          for (CloneVolume clone : clones) clone.checkPoints();
          assertThat(world.listVolumes()).flatMap(Reply.VolumeInfo::problems).isEmpty();
          assertThat(world.checkSharing()).isEqualTo(4);
        });
  }

  @Test
  void withoutAnotherArchiveEachClonesNextHashBackupReplacesTheDamagedBlocks() {
    CloneWorld.run(
        1,
        1,
        world -> {
          List<CloneVolume> clones = addClones(world);
          damageBase(world, clones.get(1));

          for (CloneVolume clone : clones) {
            clone.hashBackup();
            clone.checkPointDuring(clone.points.lastKey(), () -> {});
            clone.apply(clone.points.lastKey());
            clone.checkPoints();
          }

          world.sleep(Duration.ofHours(1));
          world.awaitIdle();
          assertThat(world.listVolumes()).flatMap(Reply.VolumeInfo::problems).isEmpty();
        });
  }

  @Test
  void repeatedReadsOfKnownDamageDoNotMakeTheOtherClonesRereadIt() {
    CloneWorld.run(
        1,
        1,
        world -> {
          damageBase(world, addClones(world).get(1));
          List<String> operations = new ArrayList<>();
          world.archiveHost.disk().beforeEachOperation(operations::add);

          world.attempt("b", world.scripts.verify("b", 0, 0));
          world.sleep(Duration.ofMinutes(5));

          assertThat(operations)
              .anyMatch(operation -> operation.contains("/b/image-000000/000001"))
              .noneMatch(operation -> operation.contains("/c/image-000000/000001"));
        });
  }

  @Test
  void aCrashAfterAHashBackupsCommitBlocksNeitherAnApplyNorTheNextBackup() {
    CloneWorld.run(
        1,
        1,
        world -> {
          CloneVolume volume = new CloneVolume(world, "a", DATA_BYTES, List.of());
          world.beforeChange =
              () -> {
                boolean isCommitted =
                    world.archiveHost.list("volumes", "a", "diffs").stream()
                        .anyMatch(name -> name.endsWith(".wdiff"));
                if (!isCommitted) return;
                world.beforeChange = () -> {};
                world.group.archive().kill();
              };

          volume.hashBackup();

          volume.apply(volume.points.lastKey());
          volume.hashBackup();
          assertThat(volume.points).hasSize(2);
          volume.checkPoints();
        });
  }

  /** Space is added in small steps, so the apply runs with the least that it accepts. */
  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void anApplyOnANearlyFullDiskKeepsAllPointsOrFinishesWithoutCopyingTheBase(int index) {
    CloneWorld.run(
        1,
        1,
        world -> {
          List<CloneVolume> clones = addClones(world);
          CloneVolume volume = clones.get(index);
          volume.write(128 << 10, ImageFixture.text(448 << 10, 7));
          volume.hashBackup();
          long gid = volume.points.lastKey();
          long used = world.archiveHost.usedBytes();

          long free = 0;
          for (; ; free += 32 << 10) {
            world.archiveHost.disk().capacity(used + free);
            if (!(world.attempt(volume.name, volume.applyScript(gid))
                instanceof SimulatedRunOutcome.Refused(ErrorInfo error))) break;
            assertThat(error.code()).isEqualTo(ErrorCode.TOO_SMALL);
            world.archiveHost.disk().capacity(Long.MAX_VALUE);
            volume.checkPoints();
          }

          assertThat(free).isPositive();
          assertThat(world.archiveHost.usedBytes()).isLessThan(used + (128 << 10));
          volume.points.headMap(gid).clear();
          for (CloneVolume clone : clones) clone.checkPoints();
          world.awaitIdle();
          assertThat(world.checkSharing()).isEqualTo(4);
        });
  }
}
