package io.backstay.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.Grant;
import io.backstay.model.PathPermission;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.twin.ManualTime;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

/** An operator's signature is valid for exactly one purpose (rules U2, U3). */
class GroupAuthorityTest {
  private final GroupKeys keys = new GroupKeys();
  private final ManualTime time = new ManualTime(Instant.parse("2026-12-22T12:00:00Z"), 1);

  private GroupAuthority at(String server, String node) {
    return new GroupAuthority(keys.authority(), server, node, time);
  }

  private Signed grant(Optional<String> server) {
    return keys.operator()
        .sign(
            new Grant(
                GroupKeys.GROUP,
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
            RefusedException.class,
            e -> assertThat(e.refusal().code()).isEqualTo(RefusalCode.NOT_AUTHORISED));
  }

  @Test
  void aGrantIsForOneStepOfOneRunAtOneServer() throws Exception {
    Signed grant = grant(Optional.of("a0"));
    GrantCheck a0 = at("a0", "n0");
    assertThat(a0.check(grant, "delete-point", "vol0", "3", "run1/delete-point").nonce())
        .isEqualTo("nonce");
    assertRefused(() -> a0.check(grant, "delete-point", "vol0", "3", "run2/delete-point"));
    assertRefused(() -> a0.check(grant, "delete-point", "vol0", "4", "run1/delete-point"));
    assertRefused(() -> a0.check(grant, "delete-point", "vol1", "3", "run1/delete-point"));
    assertRefused(() -> a0.check(grant, "apply", "vol0", "3", "run1/delete-point"));
    assertRefused(
        () -> at("a1", "n0").check(grant, "delete-point", "vol0", "3", "run1/delete-point"));
  }

  @Test
  void aPathPermissionIsForOneVolumeAndOneHost() throws Exception {
    Signed signed =
        keys.operator()
            .sign(new PathPermission(GroupKeys.GROUP, "vol0", List.of("n0:/srv/x", "n1:/srv/y")));
    at("s0", "n0").checkPath(signed, "vol0", "/srv/x");
    assertRefused(() -> at("s0", "n0").checkPath(signed, "vol0", "/srv/y"));
    assertRefused(() -> at("s0", "n0").checkPath(signed, "vol1", "/srv/x"));
    assertRefused(() -> at("s0", "n0").checkPath(signed, "vol0", "/srv/x/../z"));
    Signed byCatalog =
        keys.catalog().sign(new PathPermission(GroupKeys.GROUP, "vol0", List.of("n0:/srv/x")));
    assertRefused(() -> at("s0", "n0").checkPath(byCatalog, "vol0", "/srv/x"));
    assertThatThrownBy(() -> at("s0", "n0").checkPath(grant(Optional.empty()), "vol0", "/srv/x"))
        .as("a grant is no permission for paths")
        .isInstanceOf(RefusedException.class);
  }
}
