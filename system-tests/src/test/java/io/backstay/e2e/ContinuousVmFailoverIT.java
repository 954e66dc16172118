package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.archive.points.AgedVmDisk;
import io.backstay.device.FileDirectory;
import io.backstay.platform.Env;
import io.backstay.wire.Cbor;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Two hypervisors, installed from the package, with Debian's libvirt. A Linux guest with a week of
 * continuous points moves to its standby, and fails back when that host is destroyed (rules V25 and
 * V28). Prints the times for the benchmarks page.
 */
@Tag("vm")
@Tag("hosts")
@Timeout(value = 1, unit = TimeUnit.HOURS)
class ContinuousVmFailoverIT {
  private static final int MOMENTS = 120_960;
  private static final String IMAGES = "/var/lib/libvirt/images";
  private static final String ARCHIVE = "/var/lib/backstay/group/servers/a0/archive";
  private static final List<String> VOLUMES = List.of("web-vda", "web-definition");

  private static final String GUEST =
      """
      <domain type='qemu'><name>web</name><memory unit='MiB'>192</memory>
        <os><type arch='x86_64' machine='pc'>hvm</type>
          <kernel>%1$s/vmlinuz</kernel><initrd>%1$s/initramfs.gz</initrd><cmdline>quiet</cmdline></os>
        <features><acpi/></features>
        <devices>
          <disk type='file'><driver type='raw'/><source file='%1$s/web.img'/><target dev='vda'/></disk>
          <interface type='bridge'><source bridge='br0'/><model type='e1000'/><rom enabled='no'/></interface>
          <channel type='unix'><target type='virtio' name='org.qemu.guest_agent.0'/></channel>
        </devices>
      </domain>
      """
          .formatted(IMAGES);

  private final Env env = Env.system();
  private RealHosts hosts;

  @Test
  void theGuestMovesToItsStandbyAndFailsBack(@TempDir Path scratch) throws Exception {
    try (RealHosts started =
        RealHosts.withPackages(scratch, TestHypervisors.PACKAGES, "h1", "h2")) {
      hosts = started;
      install();
      addWeekOfPoints();
      prepareStandby();
      moveToStandby();
      failBack();
    }
  }

  private void install() throws Exception {
    TestHypervisors.install(hosts);
    Path guest = TestHypervisors.buildGuest();
    for (String host : List.of("h1", "h2"))
      for (String file : List.of("vmlinuz", "initramfs.gz"))
        Files.copy(guest.resolve(file), hosts.pathOn(host, IMAGES + "/" + file));
    Files.writeString(hosts.pathOn("h1", "/web.xml"), GUEST);
    // The generated points write to the last sector, which is outside the file system.
    on(
        "h1",
        "truncate -s 1G %1$s/web.img; mkfs.ext4 -q %1$s/web.img 1000M".formatted(IMAGES),
        "virsh define /web.xml");
  }

  private void addWeekOfPoints() throws Exception {
    backstay("vm add web --archive a0 --schedule 1d");
    on("h1", "backstay down --yes");
    Instant last = Instant.MIN;
    for (String volume : VOLUMES)
      last =
          new AgedVmDisk(FileDirectory.openOrCreate(hosts.pathOn("h1", ARCHIVE)), volume)
              .addContinuousPoints(MOMENTS);
    on("h1", "chown -R --reference=%1$s %1$s".formatted(ARCHIVE), "backstay up");
    Instant newest = last;
    await("the time of the last generated point", () -> env.now().isAfter(newest));
    for (String volume : VOLUMES)
      backstay("replicate %s --to a1 --start-at newest".formatted(volume));
    Instant middle = newest.minusMillis(MOMENTS / 2);
    assertThat(
            Instant.parse(
                backstay("vm restore web --as old --dry-run --at " + middle)
                    .findPath("time")
                    .asText()))
        .isEqualTo(middle);
  }

  private void prepareStandby() throws Exception {
    on("h1", "virsh start web");
    on("h2", "ip link del br0");
    assertThat(hosts.run("h1", "backstay vm add web --continuous --standby h2").err())
        .contains("the bridge br0");
    assertThat(doctor()).contains("vm-standby-not-ready", "the bridge br0");

    on("h2", "ip link add br0 type bridge");
    System.out.println(on("h1", "backstay vm add web --standby h2"));
    awaitContinuousPoints("a1");
    assertThat(doctor()).doesNotContain("vm-standby-not-ready", "vm-continuous-late");
  }

  private void moveToStandby() throws Exception {
    on("h1", "virsh destroy web");
    await(
        "the last backup",
        () -> backstay("vm list").findPath("continuous").toString().contains("INACTIVE"));
    JsonNode moved = backstay("vm restore web --host h2 --yes");
    assertThat(on("h2", "cksum <" + moved.at("/disks/vda").asText()))
        .isEqualTo(on("h1", "cksum <%s/web.img".formatted(IMAGES)));
    on("h1", "virsh undefine web");
    on("h2", "virsh start web");
    awaitContinuousPoints("a1");
    assertThat(doctor()).contains("it now runs on its standby");

    for (String volume : VOLUMES) backstay("replica promote %s a1".formatted(volume));
    backstay("vm add web --standby h1");
    await("the guest", () -> TestHypervisors.isAgentResponding(hosts, "h2", "web"));
    awaitContinuousPoints("a0");
  }

  private void failBack() throws Exception {
    Instant lost = env.now();
    hosts.succeed("wipe", "h2");
    Instant typed = env.now();
    backstay("vm restore web --host h1 --lost h2 --start --yes --detach");
    await("the start", () -> on("h1", "virsh list --name").contains("web"));
    System.out.println("the VM runs after " + Duration.between(typed, env.now()));
    await("the guest", () -> TestHypervisors.isAgentResponding(hosts, "h1", "web"));
    System.out.println("the guest has booted after " + Duration.between(typed, env.now()));
    JsonNode restored = backstay("run wait restore-vm/web");
    System.out.println(
        "lost writes: " + Duration.between(Instant.parse(restored.path("time").asText()), lost));

    assertThat(restored.path("warnings").toString())
        .contains("a0 is now the primary archive")
        .doesNotContain("not yet");
    awaitContinuousPoints("a0");
    System.out.println("continuous backup has resumed after " + Duration.between(typed, env.now()));
  }

  private void awaitContinuousPoints(String archive) throws Exception {
    Instant now = env.now();
    for (String volume : VOLUMES)
      await(
          "a continuous point at " + archive,
          () -> {
            JsonNode point =
                backstay("point list %s --archive %s --last 1".formatted(volume, archive)).path(0);
            return point.path("proof").asText().equals("continuous")
                && Instant.parse(point.path("time").asText()).isAfter(now);
          });
  }

  private String doctor() throws Exception {
    return hosts.run("h1", "backstay doctor -o json").out();
  }

  private JsonNode backstay(String command) throws Exception {
    return Cbor.jsonMapper().readTree(on("h1", "backstay -o json " + command));
  }

  private String on(String host, String... lines) throws Exception {
    return hosts.succeed(host, List.of(lines));
  }

  private void await(String what, Callable<Boolean> condition) throws Exception {
    System.out.println(env.now() + " waiting for " + what);
    long deadline = env.nanoTime() + Duration.ofMinutes(5).toNanos();
    while (!condition.call()) {
      if (env.nanoTime() - deadline > 0)
        throw new AssertionError("no sign of %s%n%s".formatted(what, doctor()));
      env.sleep(Duration.ofSeconds(1));
    }
  }
}
