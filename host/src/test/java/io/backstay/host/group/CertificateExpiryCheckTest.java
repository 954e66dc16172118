package io.backstay.host.group;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.BackstayException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.pki.CertificateAuthority;
import io.backstay.pki.FixedClockEnv;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A host that was offline until its certificates expired (rule N6). */
class CertificateExpiryCheckTest {
  private static final Instant JOINED = Instant.parse("2026-12-23T08:00:00Z");
  private static final ServerRecord CATALOG =
      new ServerRecord("c0", Role.CATALOG, "h1", "h1:17702", "");

  @TempDir private Path directory;

  @Test
  void anOperatorCanReadmitTheHost() throws Exception {
    GroupLayout layout = new GroupLayout(directory);
    CertificateAuthority.create(layout.caDirectory(), "g1", new FixedClockEnv(JOINED))
        .issue("a1", Role.ARCHIVE, layout.certificatesDirectory());
    GroupConfigFile group =
        GroupConfigFile.forJoiningHost(
                "g1",
                "h2",
                JOINED,
                new GroupConfigFile.TemporalEndpoint("h1:17700", "", "backstay", false, true),
                false,
                HostNetworkConfig.forJoiningHost("h2", HostNetworkConfig.WILDCARD_ADDRESS, CATALOG))
            .with(List.of(new ServerRecord("a1", Role.ARCHIVE, "h2", "h2:17750", "")));
    CertificateExpiryCheck certificates = new CertificateExpiryCheck(layout, group);

    assertThat(certificates.daysLeft("a1", JOINED.plus(Duration.ofDays(300)))).contains(65L);
    assertThatCode(() -> certificates.requireValid(JOINED.plus(Duration.ofDays(364))))
        .doesNotThrowAnyException();
    assertThatThrownBy(() -> certificates.requireValid(JOINED.plus(Duration.ofDays(366))))
        .isInstanceOfSatisfying(
            BackstayException.class,
            e ->
                assertThat(e.error().next())
                    .isEqualTo("ssh h1 backstay host invite h2; then on h2: backstay join LINE"));
  }
}
