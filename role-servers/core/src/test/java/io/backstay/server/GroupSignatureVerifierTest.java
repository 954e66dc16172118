package io.backstay.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.ManualEnv;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Grant;
import io.backstay.model.PathPermission;
import io.backstay.model.SignedContent;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

/** An operator's signature is valid for exactly one purpose (rules U2, U3). */
class GroupSignatureVerifierTest {
  private final FixedGroupKeys keys = new FixedGroupKeys();
  private final ManualEnv time = new ManualEnv(Instant.parse("2026-12-22T12:00:00Z"), 1);

  private GroupSignatureVerifier at(String server, String host) {
    return new GroupSignatureVerifier(keys.signatureVerifier(), server, host, time);
  }

  private SignedContent grant(Optional<String> server) {
    return keys.operatorSigner()
        .sign(
            new Grant(
                FixedGroupKeys.GROUP,
                "run1",
                "delete-point",
                "vol0",
                Optional.empty(),
                "3",
                server,
                time.now().plus(Duration.ofHours(1)),
                "nonce"));
  }

  private static void assertRefused(ThrowingCallable use) {
    assertThatThrownBy(use)
        .isInstanceOfSatisfying(
            BackstayException.class,
            e -> assertThat(e.error().code()).isEqualTo(ErrorCode.NOT_AUTHORISED));
  }

  @Test
  void aGrantIsForOneStepOfOneRunAtOneServer() throws Exception {
    SignedContent grant = grant(Optional.of("a0"));
    GrantVerifier a0 = at("a0", "n0");
    assertThat(a0.verify(grant, "delete-point", "vol0", "3", "run1/delete-point").nonce())
        .isEqualTo("nonce");
    assertRefused(() -> a0.verify(grant, "delete-point", "vol0", "3", "run2/delete-point"));
    assertRefused(() -> a0.verify(grant, "delete-point", "vol0", "4", "run1/delete-point"));
    assertRefused(() -> a0.verify(grant, "delete-point", "vol1", "3", "run1/delete-point"));
    assertRefused(() -> a0.verify(grant, "apply", "vol0", "3", "run1/delete-point"));
    assertRefused(
        () -> at("a1", "n0").verify(grant, "delete-point", "vol0", "3", "run1/delete-point"));
  }

  @Test
  void aPathPermissionIsForOneVolumeAndOneHost() throws Exception {
    SignedContent signed =
        keys.operatorSigner()
            .sign(
                new PathPermission(
                    FixedGroupKeys.GROUP, "vol0", List.of("n0:/srv/x", "n1:/srv/y")));
    at("s0", "n0").verifyPathApproval(signed, "vol0", "/srv/x");
    assertRefused(() -> at("s0", "n0").verifyPathApproval(signed, "vol0", "/srv/y"));
    assertRefused(() -> at("s0", "n0").verifyPathApproval(signed, "vol1", "/srv/x"));
    assertRefused(() -> at("s0", "n0").verifyPathApproval(signed, "vol0", "/srv/x/../z"));
    SignedContent byCatalog =
        keys.catalogSigner()
            .sign(new PathPermission(FixedGroupKeys.GROUP, "vol0", List.of("n0:/srv/x")));
    assertRefused(() -> at("s0", "n0").verifyPathApproval(byCatalog, "vol0", "/srv/x"));
    assertThatThrownBy(
            () -> at("s0", "n0").verifyPathApproval(grant(Optional.empty()), "vol0", "/srv/x"))
        .as("a grant is no permission for paths")
        .isInstanceOf(BackstayException.class);
  }
}
