package io.backstay.catalog;

import static io.backstay.catalog.CatalogFixtures.*;
import static io.backstay.model.OperationKind.*;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.authority.Signer;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogVersion;
import io.backstay.model.ErrorCode;
import io.backstay.model.GroupHistory;
import io.backstay.model.Role;
import io.backstay.pki.CertificateAuthority;
import io.backstay.pki.CertificateFiles;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogDigest;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CatalogServiceTest {
  private static final Peer OPERATOR = new Peer("g", "cli", Role.OPERATOR);

  private final SimpleMeterRegistry metrics = new SimpleMeterRegistry();
  private final CatalogService catalog =
      new CatalogService(
          "g", new MemoryDisk().directory("/catalog"), UNSIGNED, Env.system(), metrics);

  /** Rule K5: the role in a certificate decides which commands are allowed. */
  @Test
  void onlyOperatorsAndWorkersChangeVolumes() throws Exception {
    catalog.start();
    Set<Role> mayChange = EnumSet.of(Role.OPERATOR, Role.WORKER);
    for (Role role : Role.values()) {
      boolean may = mayChange.contains(role);
      assertThat(isAllowed(role, reserve("vol0", ADD_VOLUME, "r1"))).isEqualTo(may);
      assertThat(isAllowed(role, new Command.WriteVolumeRecord(1, record("vol0", 1))))
          .isEqualTo(may);
      assertThat(isAllowed(role, new Command.RemoveVolumeRecord(1, "vol0"))).isEqualTo(may);
      assertThat(isAllowed(role, new Command.ReleaseReservation("vol0", 1))).isEqualTo(may);
    }
  }

  /** Rule K5. */
  @Test
  void onlyOperatorsWriteServers() throws Exception {
    catalog.start();
    for (Role role : Role.values()) {
      assertThat(isAllowed(role, new Command.WriteServer(server("a0", 1), 0)))
          .isEqualTo(role == Role.OPERATOR);
    }
  }

  /** Rule K5. */
  @Test
  void everyRoleOfTheGroupReadsTheCatalog() throws Exception {
    catalog.start();
    for (Role role : Role.values()) {
      assertThat(isAllowed(role, new Command.ReadCatalog()))
          .as("an NBD client has only its volumes")
          .isEqualTo(role != Role.CLIENT);
    }
  }

  /** Rule K1: a connection of another group gets no answers. */
  @Test
  void aPeerOfAnotherGroupIsRefused() throws Exception {
    catalog.start();
    assertThatThrownBy(
            () -> catalog.handle(new Peer("other", "o", Role.OPERATOR), new Command.ReadCatalog()))
        .isInstanceOf(BackstayException.class)
        .extracting(e -> ((BackstayException) e).error().code())
        .isEqualTo(ErrorCode.WRONG_GROUP);
  }

  /** Rule M3: a server accepts a record that the catalog of its group has signed. */
  @Test
  void aServerOfTheGroupTrustsWhatTheCatalogSigned(@TempDir Path pki) throws Exception {
    CertificateAuthority ca = CertificateAuthority.create(pki, "g", Env.system());
    CertificateFiles files = ca.issueSigningKeyAndCert("c0", Role.CATALOG, pki);
    Signer signer = Signer.load(files.key(), files.certificate());
    CatalogService signing =
        new CatalogService(
            "g",
            new MemoryDisk().directory("/signing"),
            signer::sign,
            Env.system(),
            new SimpleMeterRegistry());
    signing.start();
    signing.handle(OPERATOR, reserve("vol0", ADD_VOLUME, "r1"));
    Reply reply = signing.handle(OPERATOR, new Command.WriteVolumeRecord(1, record("vol0", 1)));
    GroupHistory history = signing.catalogVersion().orElseThrow().history();
    assertThat(
            ca.signatureVerifier().verifyVolumeRecord(((Reply.SignedVolumeRecord) reply).record()))
        .isEqualTo(record("vol0", 1).asNewVolume(1).withGroupHistory(history));
  }

  /** Otherwise, it would reissue the epochs that were issued after that copy was made. */
  @Test
  void aRolledBackCatalogChangesNothingRuleJ5() throws Exception {
    catalog.start();
    CatalogVersion own = catalog.catalogVersion().orElseThrow();
    reportVersion("a1", new CatalogVersion(own.history().fork(0, new Random(1)), 1L << 40));
    reservationOf(ask(reserve("vol0", ADD_VOLUME, "r1")));
    reportVersion("a0", new CatalogVersion(own.history(), 99));
    assertThat(CatalogFixtures.errorCode(ask(reserve("vol1", ADD_VOLUME, "r2"))))
        .isEqualTo(ErrorCode.HISTORY_DIVERGED);
    reportVersion("a0", own);
    reservationOf(ask(reserve("vol1", ADD_VOLUME, "r2")));
  }

  /** Rule U9: otherwise, any member could stop the catalog. */
  @Test
  void aClaimOfALaterStateIsIgnoredWithoutProof() throws Exception {
    catalog.start();
    CatalogVersion own = catalog.catalogVersion().orElseThrow();
    CatalogVersion later = new CatalogVersion(own.history(), 1L << 40);
    Peer proxy = new Peer("g", "p0", Role.PROXY);
    Reply.CatalogRecords records =
        (Reply.CatalogRecords)
            catalog.handle(proxy, new Command.ReadCatalog(Optional.of(later), Optional.empty()));
    catalog.handle(proxy, new Command.ReadCatalog(Optional.of(later), records.proof()));
    assertThat(records.proof()).isPresent();
    reservationOf(ask(reserve("vol0", ADD_VOLUME, "r1")));
    assertThat(catalog.catalogVersion().orElseThrow().revision()).isLessThan(100);
  }

  private void reportVersion(String archive, CatalogVersion known) throws Exception {
    CatalogDigest proof =
        CatalogDigest.of(
            RecordFixtures.catalogRecords(known, "g", List.of(), List.of(), List.of()));
    catalog.handle(
        new Peer("g", archive, Role.ARCHIVE),
        new Command.ReadCatalog(Optional.of(known), Optional.of(UNSIGNED.sign(Cbor.write(proof)))));
  }

  @Test
  void aRefusedWriteChangesNothing() throws Exception {
    catalog.start();
    assertThat(isAllowed(Role.ARCHIVE, new Command.WriteServer(server("a0", 1), 0))).isFalse();
    assertThat(((Reply.CatalogRecords) ask(new Command.ReadCatalog())).version().revision())
        .isZero();
  }

  @Test
  void nothingIsAnsweredBeforeTheStartOrAfterTheStop() throws Exception {
    assertThatThrownBy(() -> ask(new Command.ReadCatalog())).hasMessageContaining("not started");
    catalog.start();
    ask(new Command.ReadCatalog());
    catalog.stop();
    assertThatThrownBy(() -> ask(new Command.ReadCatalog())).hasMessageContaining("not started");
  }

  @Test
  void aReservationRecordsWhenItWasGranted() throws Exception {
    catalog.start();
    Instant before = Instant.now();
    Instant since = reservationOf(ask(reserve("vol0", ADD_VOLUME, "r1"))).since();
    assertThat(since).isBetween(before, Instant.now());
  }

  @Test
  void theCatalogHasNoVolumesOrOperationsOfItsOwn() throws Exception {
    catalog.start();
    assertThat(ask(new Command.ListVolumes())).isEqualTo(new Reply.Volumes(List.of()));
    assertThat(ask(new Command.ListOperations(Optional.empty())))
        .isEqualTo(new Reply.Operations(List.of()));
  }

  @Test
  void commandsForOtherServersAreUnsupported() throws Exception {
    catalog.start();
    for (Command command : List.of(new Command.ListPoints("vol0"), new Command.Unknown())) {
      assertThatThrownBy(() -> ask(command))
          .isInstanceOf(BackstayException.class)
          .extracting(e -> ((BackstayException) e).error().code())
          .isEqualTo(ErrorCode.UNSUPPORTED);
    }
  }

  @Test
  void metricsShowRevisionLogAndReservations() throws Exception {
    assertThat(gauge("revision")).isNaN();
    catalog.start();
    double empty = gauge("log.bytes");
    ask(reserve("vol0", ADD_VOLUME, "r1"));
    assertThat(gauge("revision")).isEqualTo(1);
    assertThat(gauge("reservations")).isEqualTo(1);
    assertThat(gauge("log.bytes")).isGreaterThan(empty);
  }

  private double gauge(String name) {
    return metrics.get("backstay.catalog." + name).gauge().value();
  }

  private Reply ask(Command command) throws BackstayException, IOException, InterruptedException {
    return catalog.handle(OPERATOR, command);
  }

  private boolean isAllowed(Role role, Command command) throws IOException, InterruptedException {
    try {
      catalog.handle(new Peer("g", "somebody", role), command);
      return true;
    } catch (BackstayException e) {
      assertThat(e.error().code()).isEqualTo(ErrorCode.NOT_AUTHORISED);
      return false;
    }
  }

  /** Rule G9. */
  @Test
  void volumesAreSentOnlyIfTheyDifferFromTheCopy() throws Exception {
    catalog.start();
    catalog.handle(OPERATOR, reserve("vol0", ADD_VOLUME, "r1"));
    var copy = (Reply.CatalogRecords) catalog.handle(OPERATOR, new Command.ReadCatalog());
    Command again =
        new Command.ReadCatalog(
            Optional.empty(), Optional.empty(), Optional.of(copy.hashOfVolumes()));

    catalog.handle(OPERATOR, reserve("vol1", ADD_VOLUME, "r2"));
    assertThat(
            ((Reply.CatalogWithoutVolumes) catalog.handle(OPERATOR, again)).rest().reservations())
        .hasSize(2);

    catalog.handle(OPERATOR, new Command.WriteVolumeRecord(1, record("vol0", 1)));
    assertThat(((Reply.CatalogRecords) catalog.handle(OPERATOR, again)).volumeRecords()).hasSize(1);
  }
}
