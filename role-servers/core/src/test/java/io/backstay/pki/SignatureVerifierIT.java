package io.backstay.pki;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.backstay.authority.SignatureVerifier;
import io.backstay.authority.Signer;
import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Grant;
import io.backstay.model.Role;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Rule K5: only the right roles may sign, and all other signatures are refused. */
class SignatureVerifierIT {
  private static final Instant NOON = Instant.parse("2026-11-21T12:00:00Z");
  private static final byte[] CONTENT = "let it be".getBytes(StandardCharsets.UTF_8);
  private static final VolumeRecord RECORD =
      VolumeRecord.builder()
          .version(3)
          .volume("vol0")
          .kind(VolumeKind.PLAIN)
          .sizeBytes(4096)
          .device("/dev/vol0")
          .storage("s0")
          .archives(List.of("a0"))
          .primary("a0")
          .build();

  @TempDir private Path directory;
  private CertificateAuthority ca;
  private SignatureVerifier signatureVerifier;

  @BeforeEach
  void makeTheGroup() throws IOException {
    ca = CertificateAuthority.create(directory.resolve("pki"), "home", new FixedClockEnv(NOON));
    signatureVerifier = SignatureVerifier.load("home", ca.certificateFile());
  }

  @Test
  void aRecordSignedByTheCatalogIsAccepted() throws Exception {
    assertThat(signatureVerifier.verifyVolumeRecord(signer(Role.CATALOG).sign(RECORD)))
        .isEqualTo(RECORD);
  }

  @Test
  void aRecordOutlivesTheCertificateThatSignedIt() throws Exception {
    CertificateAuthority longAgo =
        CertificateAuthority.create(
            directory.resolve("old"), "home", new FixedClockEnv(NOON.minus(Duration.ofDays(900))));
    SignedContent old = signer(longAgo, Role.CATALOG).sign(RECORD);

    assertThat(longAgo.signatureVerifier().verifyVolumeRecord(old)).isEqualTo(RECORD);
    assertThat(error(() -> longAgo.signatureVerifier().verify(old, Role.CATALOG, NOON)).code())
        .isEqualTo(ErrorCode.NOT_AUTHORISED);
  }

  @Test
  void anOperatorsGrantIsAcceptedUntilItExpires() throws Exception {
    Grant grant = grant("home");
    SignedContent signed = signer(Role.OPERATOR).sign(grant);

    assertThat(signatureVerifier.verifyGrant(signed, NOON)).isEqualTo(grant);
    ErrorInfo over = error(() -> signatureVerifier.verifyGrant(signed, grant.expiry()));
    assertThat(over.code()).isEqualTo(ErrorCode.NOT_AUTHORISED);
    assertThat(over.message()).contains("expired");
  }

  @Test
  void aCatalogCannotSignGrantsAndAnOperatorCannotSignRecords() throws Exception {
    SignedContent grant = signer(Role.CATALOG).sign(grant("home"));
    SignedContent record = signer(Role.OPERATOR).sign(RECORD);

    assertThat(error(() -> signatureVerifier.verifyGrant(grant, NOON)).found())
        .contains("expected role operator");
    assertThat(error(() -> signatureVerifier.verifyVolumeRecord(record)).found())
        .contains("expected role catalog");
  }

  @Test
  void anyChangedBitOfContentOrSignatureIsDetected() throws Exception {
    SignedContent good = signer(Role.CATALOG).sign(CONTENT);
    assertThat(signatureVerifier.verify(good, Role.CATALOG)).isEqualTo(CONTENT);

    for (int bit = 0; bit < good.content().size() * 8; bit++) {
      SignedContent bad =
          new SignedContent(flip(good.content(), bit), good.signature(), good.certificate());
      assertThat(error(() -> signatureVerifier.verify(bad, Role.CATALOG)).message())
          .contains("wrong");
    }
    for (int bit = 0; bit < good.signature().size() * 8; bit += 5) {
      SignedContent bad =
          new SignedContent(good.content(), flip(good.signature(), bit), good.certificate());
      assertThat(error(() -> signatureVerifier.verify(bad, Role.CATALOG)).code())
          .isEqualTo(ErrorCode.NOT_AUTHORISED);
    }
  }

  @Test
  void anyChangedByteInWhatTheCaSignedIsRefused() throws Exception {
    Signer signer = signer(Role.CATALOG);
    SignedContent good = signer.sign(CONTENT);
    int begin = 4; // after the tag and length of the outer sequence
    for (int at = begin; at < begin + signer.certificate().getTBSCertificate().length; at++) {
      SignedContent bad =
          new SignedContent(good.content(), good.signature(), flip(good.certificate(), at * 8));
      assertThatThrownBy(() -> signatureVerifier.verify(bad, Role.CATALOG))
          .as("byte %d of %s", at, good.certificate())
          .isInstanceOf(BackstayException.class);
    }
  }

  @Test
  void aSignatureOfAnotherGroupIsRefusedAsSuch() throws Exception {
    CertificateAuthority other =
        CertificateAuthority.create(directory.resolve("work"), "work", new FixedClockEnv(NOON));
    SignedContent foreign = signer(other, Role.CATALOG).sign(RECORD);
    SignedContent grant = signer(Role.OPERATOR).sign(grant("work"));

    assertThat(error(() -> signatureVerifier.verifyVolumeRecord(foreign)).code())
        .isEqualTo(ErrorCode.WRONG_GROUP);
    assertThat(error(() -> signatureVerifier.verifyGrant(grant, NOON)).code())
        .isEqualTo(ErrorCode.WRONG_GROUP);
  }

  @Test
  void aGroupOfTheSameNameWithAnotherCaIsRefused() throws Exception {
    CertificateAuthority sameNameCa =
        CertificateAuthority.create(directory.resolve("twin"), "home", new FixedClockEnv(NOON));
    SignedContent foreign = signer(sameNameCa, Role.CATALOG).sign(RECORD);

    assertThat(error(() -> signatureVerifier.verifyVolumeRecord(foreign)).message())
        .contains("not valid under this group's CA");
  }

  @Test
  void aTlsKeyCannotSignAnything() throws Exception {
    CertificateFiles tls = ca.issue("c0", Role.CATALOG, directory);
    SignedContent signed = Signer.load(tls.key(), tls.certificate()).sign(RECORD);

    assertThat(error(() -> signatureVerifier.verifyVolumeRecord(signed)).message())
        .contains("not a signing certificate");
  }

  @Test
  void anInvalidCertificateIsRefused() {
    SignedContent nonsense =
        new SignedContent(Bytes.of(CONTENT), Bytes.of(CONTENT), Bytes.of(CONTENT));
    assertThat(error(() -> signatureVerifier.verify(nonsense, Role.CATALOG)).code())
        .isEqualTo(ErrorCode.NOT_AUTHORISED);
  }

  private static Grant grant(String group) {
    return new Grant(
        group,
        "run1",
        "delete-volume",
        "vol0",
        Optional.empty(),
        "",
        Optional.empty(),
        NOON.plus(Duration.ofMinutes(5)),
        "n1");
  }

  private Signer signer(Role role) throws IOException {
    return signer(ca, role);
  }

  private Signer signer(CertificateAuthority issuer, Role role) throws IOException {
    CertificateFiles files = issuer.issueSigningKeyAndCert("someone", role, directory);
    return Signer.load(files.key(), files.certificate());
  }

  private static Bytes flip(Bytes bytes, int bit) {
    byte[] changed = bytes.toArray();
    changed[bit / 8] ^= (byte) (1 << bit % 8);
    return Bytes.of(changed);
  }

  private static ErrorInfo error(ThrowingCallable refused) {
    return catchThrowableOfType(BackstayException.class, refused).error();
  }
}
