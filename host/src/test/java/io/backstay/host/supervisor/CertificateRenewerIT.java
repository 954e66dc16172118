package io.backstay.host.supervisor;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.authority.Pem;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupSetup;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.host.group.OperatorCredentials;
import io.backstay.pki.FixedClockEnv;
import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CertificateRenewerIT {
  private static final Instant MADE = Instant.parse("2026-11-21T08:00:00Z");

  @TempDir Path directory;
  private final ManualClockEnv clock = new ManualClockEnv();
  private GroupLayout layout;
  private CertificateRenewer renewal;

  /** A clock that only the test advances. */
  private static final class ManualClockEnv extends ForwardingEnv {
    private Instant now = MADE;

    ManualClockEnv() {
      super(Env.system());
    }

    void advance(Duration duration) {
      now = now.plus(duration);
    }

    @Override
    public Instant now() {
      return now;
    }

    @Override
    public long nanoTime() {
      return Duration.between(MADE, now).toNanos();
    }

    @Override
    public void sleep(Duration duration) {
      advance(duration);
    }
  }

  @BeforeEach
  void makeGroup() throws Exception {
    layout = new GroupLayout(directory.resolve("group"));
    GroupConfigFile group =
        new GroupSetup(layout, new FixedClockEnv(MADE), port -> true)
            .createOrUpdateFiles(GroupStartOptions.DEFAULT);
    renewal = new CertificateRenewer(layout, group, clock);
  }

  private Instant end(Path certificate) throws Exception {
    return Pem.parseCertificate(Files.readAllBytes(certificate), "" + certificate)
        .getNotAfter()
        .toInstant();
  }

  private Instant endOfStorage() throws Exception {
    return end(layout.certificatesDirectory().resolve("s0.crt"));
  }

  @Test
  @Tag("system")
  void everyCertificateIsRenewedADayAfterHalfItsLifetime() throws Exception {
    Instant first = endOfStorage();
    for (int day = 0; day < 182; day++) {
      renewal.renewIfDue();
      clock.advance(Duration.ofDays(1));
    }
    assertThat(endOfStorage()).isEqualTo(first);
    clock.advance(Duration.ofDays(1));
    renewal.renewIfDue();

    Instant renewed = MADE.atOffset(ZoneOffset.UTC).plusDays(183).plusYears(1).toInstant();
    assertThat(endOfStorage()).as("rule K5").isEqualTo(renewed);
    OperatorCredentials operator = OperatorCredentials.ofFirstHostOperator(layout);
    assertThat(end(operator.certificate())).isEqualTo(renewed);
    assertThat(end(operator.signing().certificate())).isEqualTo(renewed);
    assertThat(end(layout.certificatesDirectory().resolve("c0-signing.crt"))).isEqualTo(renewed);
  }

  @Test
  void renewalIsPostponedWhileTheGroupIsBeingChanged() throws Exception {
    clock.advance(Duration.ofDays(200));
    Instant before = endOfStorage();
    try (DirectoryLock change =
        DirectoryLock.tryAcquire(layout.startStopLockFile()).orElseThrow()) {
      renewal.renewIfDue();
      assertThat(endOfStorage()).isEqualTo(before);
    }
    renewal.renewIfDue();
    assertThat(endOfStorage()).isAfter(before);
  }

  @Test
  void aFailedRenewalIsRetriedSoon() throws Exception {
    clock.advance(Duration.ofDays(200));
    Path key = layout.caDirectory().resolve("ca.key");
    byte[] kept = Files.readAllBytes(key);
    Files.delete(key);
    renewal.renewIfDue();
    Files.write(key, kept);
    Instant before = endOfStorage();
    clock.advance(CertificateRenewer.RETRY_DELAY);
    renewal.renewIfDue();
    assertThat(endOfStorage()).isAfter(before);
  }
}
