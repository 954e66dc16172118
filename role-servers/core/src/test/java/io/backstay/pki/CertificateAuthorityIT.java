package io.backstay.pki;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.backstay.authority.CertificateSubject;
import io.backstay.authority.PeerUri;
import io.backstay.authority.Pem;
import io.backstay.model.Role;
import io.backstay.platform.Env;
import io.backstay.wire.Peer;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.Period;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Rule K5: certificates contain the group, role and name, and are renewed after half of their
 * lifetime.
 */
class CertificateAuthorityIT {
  private static final Instant NOON = Instant.parse("2026-11-21T12:00:00Z");

  @TempDir private Path directory;

  @Test
  void aCertificateNamesGroupRoleNameAndHosts() throws Exception {
    CertificateFiles files =
        ca(NOON).issue("a0", Role.ARCHIVE, directory, "backup.example", "10.0.0.7");

    X509Certificate certificate = CertificateAuthority.readCertificate(files.certificate());
    assertThat(PeerUri.peer(certificate)).isEqualTo(new Peer("home", "a0", Role.ARCHIVE));
    assertThat(certificate.getSubjectAlternativeNames())
        .contains(
            List.of(6, "backstay://home/archive/a0"),
            List.of(2, "localhost"),
            List.of(7, "127.0.0.1"),
            List.of(2, "backup.example"),
            List.of(7, "10.0.0.7"));
    assertThat(certificate.getPublicKey().getAlgorithm()).isEqualTo("EC");
    assertThat(CertificateAuthority.daysUntilExpiry(certificate, NOON)).isEqualTo(365);
  }

  @Test
  void onlyTheOwnerMayReadAKey() throws IOException {
    CertificateAuthority ca = ca(NOON);
    ca.issue("a0", Role.ARCHIVE, directory);
    ca.issueSigningKeyAndCert("ops", Role.OPERATOR, directory);

    try (var files = Files.list(directory)) {
      assertThat(files)
          .hasSize(6)
          .allSatisfy(file ->
              assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                  .isEqualTo(file.toString().endsWith(".key") ? "rw-------" : "rw-r--r--"));
    }
  }

  @Test
  void aCaIsReopenedAndNeverReplaced() throws IOException {
    X509Certificate first = ca(NOON).certificate();

    assertThat(CertificateAuthority.openOrCreate(directory, "home", Env.system()).certificate())
        .isEqualTo(first);
    assertThatThrownBy(() -> CertificateAuthority.create(directory, "home", Env.system()))
        .isInstanceOf(FileAlreadyExistsException.class)
        .hasMessageContaining("ca.crt");
  }

  @Test
  void theCaOfAnotherGroupIsNotOpened() throws IOException {
    ca(NOON);
    assertThatThrownBy(() -> CertificateAuthority.open(directory, "work", Env.system()))
        .hasMessageContaining("Backstay CA of home")
        .hasMessageContaining("Backstay CA of work");
  }

  @Test
  void aCertificateIsRenewedAtHalfItsLifetimeAndKeepsItsKeyAndNames() throws Exception {
    CertificateFiles files = ca(NOON).issue("a0", Role.ARCHIVE, directory, "backup.example");
    X509Certificate old = CertificateAuthority.readCertificate(files.certificate());

    assertThat(at(NOON.plus(Duration.ofDays(182))).renewFileIfDue(files.certificate())).isFalse();
    assertThat(CertificateAuthority.readCertificate(files.certificate())).isEqualTo(old);

    Instant later = NOON.plus(Duration.ofDays(183));
    assertThat(at(later).renewFileIfDue(files.certificate())).isTrue();
    X509Certificate renewed = CertificateAuthority.readCertificate(files.certificate());
    assertThat(renewed.getPublicKey()).isEqualTo(old.getPublicKey());
    assertThat(renewed.getSubjectAlternativeNames())
        .containsExactlyElementsOf(old.getSubjectAlternativeNames());
    assertThat(renewed.getExtendedKeyUsage()).isEqualTo(old.getExtendedKeyUsage());
    assertThat(CertificateAuthority.daysUntilExpiry(renewed, later)).isEqualTo(366);
  }

  /**
   * In a sticky directory, the temporary file of another user's killed process cannot be deleted.
   */
  @Test
  void aLeftoverThatCannotBeDeletedDoesNotPreventRenewal() throws Exception {
    Path certificate = ca(NOON).issue("a0", Role.ARCHIVE, directory).certificate();
    Files.createDirectories(Path.of(certificate + ".tmp", "undeletable"));
    assertThat(at(NOON.plus(Duration.ofDays(183))).renewFileIfDue(certificate)).isTrue();
    assertThat(Files.getPosixFilePermissions(certificate))
        .contains(PosixFilePermission.OTHERS_READ);
  }

  @Test
  void aCertificateIsRenewedToNameAnotherHost() throws Exception {
    CertificateAuthority ca = ca(NOON);
    CertificateFiles files = ca.issue("s0", Role.STORAGE, directory);
    X509Certificate old = CertificateAuthority.readCertificate(files.certificate());
    assertThat(ca.renewFileIfDue(files.certificate(), "127.0.0.1", "localhost")).isFalse();
    assertThat(ca.renewFileIfDue(files.certificate(), "host.example", "10.0.0.7")).isTrue();
    X509Certificate renewed = CertificateAuthority.readCertificate(files.certificate());
    assertThat(renewed.getSubjectAlternativeNames())
        .containsAll(old.getSubjectAlternativeNames())
        .contains(List.of(2, "host.example"), List.of(7, "10.0.0.7"));
    assertThat(renewed.getPublicKey()).isEqualTo(old.getPublicKey());
    assertThat(ca.renewFileIfDue(files.certificate(), "10.0.0.7")).isFalse();
  }

  @Test
  void nothingOutlivesTheCa() throws IOException {
    ca(NOON);
    Instant nineAndAHalfYears = NOON.plus(Duration.ofDays(3470));
    CertificateFiles files = at(nineAndAHalfYears).issue("a0", Role.ARCHIVE, directory);
    assertThat(CertificateAuthority.readCertificate(files.certificate()).getNotAfter())
        .isEqualTo(at(NOON).certificate().getNotAfter());
  }

  @Test
  void aCertificateOfAnotherCaIsNotRenewed(@TempDir Path elsewhere) throws IOException {
    CertificateFiles foreign =
        CertificateAuthority.create(elsewhere, "home", new FixedClockEnv(NOON))
            .issue("a0", Role.ARCHIVE, elsewhere);
    assertThatThrownBy(() -> ca(NOON).renewFileIfDue(foreign.certificate()))
        .hasMessageContaining(foreign.certificate().toString())
        .hasMessageContaining("group home");
  }

  @Test
  void onlyACatalogOrAnOperatorGetsASigningCertificate() throws IOException {
    CertificateAuthority ca = ca(NOON);
    assertThatThrownBy(() -> ca.issueSigningKeyAndCert("w0", Role.WORKER, directory))
        .hasMessageContaining("worker");
  }

  @Test
  void anNbdClientCertificateNamesItsVolumesAndIsNotAServerCertificate() throws Exception {
    NbdClientTlsFiles files = new NbdClientTlsFiles(directory.resolve("db1"));
    X509Certificate issued =
        ca(NOON).issueNbdClient("db1", Map.of("vol1", 3L, "vol0", 1L), Period.ofDays(30), files);

    assertThat(CertificateAuthority.readCertificate(files.certificate())).isEqualTo(issued);
    assertThat(CertificateAuthority.daysUntilExpiry(issued, NOON)).isEqualTo(30);
    assertThat(issued.getSubjectAlternativeNames())
        .containsExactly(
            List.of(6, "backstay://home/client/db1"),
            List.of(6, "backstay-volume://home/vol0/1"),
            List.of(6, "backstay-volume://home/vol1/3"));
    assertThat(issued.getExtendedKeyUsage()).hasSize(1).doesNotContain("1.3.6.1.5.5.7.3.1");
    CertificateSubject db1 = CertificateSubject.fromCertificate(issued);
    assertThat(db1.peer()).isEqualTo(new Peer("home", "db1", Role.CLIENT));
    assertThat(db1.canUseVolume("vol1", Optional.of(3L))).isTrue();
    assertThat(db1.canUseVolume("vol1", Optional.of(4L))).as("rule U8").isFalse();
    assertThat(db1.canUseVolume("vol1", Optional.empty())).as("rule U8").isFalse();
    assertThat(db1.canUseVolume("vol2", Optional.of(3L))).isFalse();
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(files.directory())))
        .isEqualTo("rwx------");
  }

  @Test
  void onlyNbdClientCertificatesNameVolumesAndTheyMust() {
    for (Role role : Role.values()) {
      Peer peer = new Peer("home", "x0", role);
      Map<String, Long> wrong = role == Role.CLIENT ? Map.of() : Map.of("vol0", 1L);
      assertThatThrownBy(() -> new CertificateSubject(peer, wrong)).hasMessageContaining("volumes");
    }
    Peer client = new Peer("home", "db1", Role.CLIENT);
    assertThatThrownBy(() -> new CertificateSubject(client, Map.of("../vol0", 1L)))
        .hasMessageContaining("is not a valid volume name");
  }

  @Test
  void onlyFilesIssuedForTheSameClientAreReplaced(@TempDir Path elsewhere) throws Exception {
    CertificateAuthority ca = ca(NOON);
    NbdClientTlsFiles files = new NbdClientTlsFiles(directory.resolve("db1"));
    Map<String, Long> volumes = Map.of("vol0", 1L);
    X509Certificate first = ca.issueNbdClient("db1", volumes, Period.ofDays(30), files);
    assertThat(ca.issueNbdClient("db1", volumes, Period.ofDays(30), files)).isNotEqualTo(first);

    assertThatThrownBy(() -> ca.issueNbdClient("db2", volumes, Period.ofDays(30), files))
        .isInstanceOf(FileAlreadyExistsException.class)
        .hasMessageContaining("backstay://home/client/db1");
    CertificateAuthority other =
        CertificateAuthority.create(elsewhere, "home", new FixedClockEnv(NOON));
    assertThatThrownBy(() -> other.issueNbdClient("db1", volumes, Period.ofDays(30), files))
        .isInstanceOf(FileAlreadyExistsException.class)
        .hasMessageContaining("a different CA");
    Files.delete(files.certificate());
    assertThatThrownBy(() -> ca.issueNbdClient("db1", volumes, Period.ofDays(30), files))
        .isInstanceOf(FileAlreadyExistsException.class)
        .hasMessageContaining("client-key.pem");
  }

  @Test
  void aFileThatHoldsNoCertificateIsNamed() {
    assertThatThrownBy(() -> Pem.parseCertificate(new byte[] {1, 2}, "/some/file"))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("/some/file");
  }

  private CertificateAuthority ca(Instant now) throws IOException {
    return CertificateAuthority.create(directory, "home", new FixedClockEnv(now));
  }

  private CertificateAuthority at(Instant now) throws IOException {
    return CertificateAuthority.open(directory, "home", new FixedClockEnv(now));
  }

  /** Rule N11: a proxy's user could plant files there before the host's next server is added. */
  @Test
  void aRequestThatAnotherUserMadeIsNeverSent() throws Exception {
    assumeTrue(System.getProperty("user.name").equals("root"), "not root");
    byte[] his = CertificateRequest.create("a2", directory);
    assertThat(CertificateRequest.create("a2", directory)).isEqualTo(his);
    Files.setAttribute(directory.resolve("a2.csr"), "unix:uid", 65534);
    assertThat(CertificateRequest.verifiedPublicKey(CertificateRequest.create("a2", directory)))
        .isNotEqualTo(CertificateRequest.verifiedPublicKey(his));
  }
}
