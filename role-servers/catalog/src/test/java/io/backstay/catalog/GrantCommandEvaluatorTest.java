package io.backstay.catalog;

import static io.backstay.catalog.CatalogFixtures.NOON;
import static io.backstay.catalog.CatalogFixtures.UNSIGNED;
import static io.backstay.catalog.CatalogFixtures.decide;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.MemoryDisk;
import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.model.Grant;
import io.backstay.model.OperationKind;
import io.backstay.model.PathPermission;
import io.backstay.model.SignedContent;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** A grant exists only until its run has finished (rule U3). */
class GrantCommandEvaluatorTest {
  private static SignedContent grant(String run, Instant now) {
    Grant grant =
        new Grant(
            "g",
            run,
            "delete-volume",
            "vol0",
            Optional.empty(),
            "",
            Optional.empty(),
            now.plus(Grant.VALID_FOR),
            "nonce");
    return UNSIGNED.sign(Cbor.write(grant));
  }

  private static Optional<SignedContent> found(CatalogState state, String run) {
    return ((Reply.GrantLookup) decide(state, new Command.FindGrant(run)).reply()).grant();
  }

  @Test
  void aGrantIsKeptUntilItsRunFinishes() {
    SignedContent grant = grant("r1", NOON);
    CatalogState granted = decide(CatalogFixtures.EMPTY, new Command.StoreGrant(grant)).next();
    assertThat(found(granted, "r1")).contains(grant);
    assertThat(found(granted, "r2")).isEmpty();
    CatalogState over = decide(granted, new Command.EndRun("r1")).next();
    assertThat(found(over, "r1")).isEmpty();
    assertThat(decide(over, new Command.StoreGrant(grant)).reply())
        .isInstanceOfSatisfying(
            Reply.Refused.class,
            refused -> assertThat(refused.error().code()).isEqualTo(ErrorCode.SUPERSEDED));
  }

  @Test
  void anInvalidGrantIsRefused() {
    SignedContent text =
        new SignedContent(Bytes.of(new byte[9]), Bytes.of(new byte[1]), Bytes.of(new byte[1]));
    assertThat(decide(CatalogFixtures.EMPTY, new Command.StoreGrant(text)).reply())
        .isInstanceOf(Reply.Refused.class);
  }

  @Test
  void anExpiredGrantIsRemovedWhenTheNextOneArrives() {
    CatalogState state =
        decide(CatalogFixtures.EMPTY, new Command.StoreGrant(grant("r1", NOON))).next();
    Instant later = NOON.plus(Grant.VALID_FOR).plus(Duration.ofSeconds(1));
    var next = new Command.StoreGrant(grant("r2", later));
    assertThat(CatalogCommandEvaluator.decide(state, next, later, UNSIGNED).next().grants())
        .containsOnlyKeys("r2");
  }

  /** Rule G10. */
  @Test
  void theNumbersOfGrantsAndOfPermittedPathsAreLimited() {
    CatalogState state = CatalogFixtures.EMPTY;
    for (int i = 0; i <= GrantCommandEvaluator.MAX; i++)
      state = decide(state, new Command.StoreGrant(grant("r" + i, NOON))).next();
    assertThat(state.grants()).hasSize(GrantCommandEvaluator.MAX);
    for (int i = 0; i <= GrantCommandEvaluator.PATHS_MAX; i++) {
      var paths = new PathPermission("g", "vol0", List.of("n0:/dev/disk" + i));
      state = decide(state, new Command.PermitPaths(UNSIGNED.sign(Cbor.write(paths)))).next();
    }
    assertThat(state.paths().get("vol0")).hasSize(GrantCommandEvaluator.PATHS_MAX);
  }

  /** Rule U2. */
  @Test
  void permittedPathsStayWithTheVolumeUntilItIsDeleted() throws Exception {
    SignedContent paths =
        UNSIGNED.sign(Cbor.write(new PathPermission("g", "vol0", List.of("n0:/dev/vol0"))));
    var permit = new Command.PermitPaths(paths);
    MemoryDisk disk = new MemoryDisk();
    FileCatalogStore store = CatalogFixtures.open(disk.directory("/catalog"), "g", 1);
    store.decideAndCommit(state -> decide(state, permit));
    store.decideAndCommit(state -> decide(state, permit));
    disk.killProcess();
    CatalogState state = CatalogFixtures.open(disk.directory("/catalog"), "g", 1).state();
    assertThat(state.records().paths()).as("for copies, too").containsExactly(paths);
    state = decide(state, CatalogFixtures.reserve("vol0", OperationKind.ADD_VOLUME, "r1")).next();
    state =
        decide(state, new Command.WriteVolumeRecord(1, CatalogFixtures.record("vol0", 1))).next();
    state = decide(state, new Command.RemoveVolumeRecord(1, "vol0")).next();
    assertThat(state.records().paths()).isEmpty();
  }

  /** Rule U2: a volume keeps its paths, because a recovery at night may need them. */
  @Test
  void theEndOfAClusterRecoveryRevokesItsPermission() throws Exception {
    CatalogState state = CatalogFixtures.EMPTY;
    for (String name : List.of("lxd", "vol0")) {
      var paths = new PathPermission("g", name, List.of("n0:/srv/" + name));
      state = decide(state, new Command.PermitPaths(UNSIGNED.sign(Cbor.write(paths)))).next();
    }
    state = decide(state, CatalogFixtures.reserve("vol0", OperationKind.ADD_VOLUME, "r1")).next();
    state =
        decide(state, new Command.WriteVolumeRecord(1, CatalogFixtures.record("vol0", 1))).next();
    for (String name : List.of("lxd", "vol0", "unknown"))
      state = decide(state, new Command.RevokeDqliteRecoveryPaths(name)).next();
    assertThat(state.paths()).containsOnlyKeys("vol0");
  }

  @Test
  void grantsSurviveACatalogRestart() throws Exception {
    for (long logBytesMax : new long[] {1, Long.MAX_VALUE}) {
      MemoryDisk disk = new MemoryDisk();
      FileCatalogStore store = CatalogFixtures.open(disk.directory("/catalog"), "g", logBytesMax);
      store.decideAndCommit(state -> decide(state, new Command.StoreGrant(grant("r1", NOON))));
      disk.killProcess();
      store = CatalogFixtures.open(disk.directory("/catalog"), "g", logBytesMax);
      assertThat(store.state().grants()).containsOnlyKeys("r1");
    }
  }
}
