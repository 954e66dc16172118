package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.model.ErrorCode;
import io.backstay.platform.Env;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Base64;
import java.util.Comparator;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Two hypervisors and an operator's host, all installed from the package, with Debian's libvirt. A
 * Linux guest with UEFI, a TPM and its root on LVM runs on h2, which also has its primary archive.
 * Then h2 is destroyed (rules V11 to V15 and V17). Prints the times for the benchmarks page.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Execution(ExecutionMode.SAME_THREAD)
@Tag("vm")
@Tag("hosts")
class VmHostDiesIT {

  private static final String OPERATOR = "h3";
  private static final String IMAGES = "/var/lib/libvirt/images";
  private static final String SUMS = "cd /srv; sha256sum data /dev/vdb /etc/fstab";
  private static final Duration AWAIT_MAX = Duration.ofMinutes(10);

  /** Shows whether a guest had I/O errors, stopped in its firmware or panicked. */
  private static final String DIAGNOSE_GUEST =
      """
      set +e
      virsh domstate --reason %1$s
      virsh qemu-monitor-command %1$s '{"execute":"query-blockstats"}' | jq -c '.return[] | [.qdev, .stats.rd_bytes, .stats.failed_rd_operations, .stats.failed_wr_operations]'
      virsh qemu-monitor-command %1$s --hmp info registers | grep IP=
      tail -5 /var/log/libvirt/qemu/%1$s.log
      virsh dump --memory-only %1$s /var/tmp/memory
      grep -aoE '(Kernel panic - not syncing: [^%%]|I/O error, dev [^%%]|BUG: [^%%]|error opening channel)[[:print:]]*' /var/tmp/memory | sort -u | head -40
      tail -n 40 /var/lib/backstay/group/logs/{s0,a0}.log
      """;

  private static final String GUEST =
      """
      <domain type='qemu'><name>web</name><memory unit='MiB'>384</memory>
        <os firmware='efi'><type arch='x86_64' machine='q35'>hvm</type>
          <firmware><feature enabled='no' name='secure-boot'/></firmware></os>
        <features><acpi/></features>
        <devices>
          <disk type='file'><driver type='qcow2'/><source file='%1$s/web.qcow2'/><target dev='vda'/></disk>
          <disk type='file' device='cdrom'><source file='%1$s/seed.iso'/><target dev='sda' bus='sata'/></disk>
          <interface type='bridge'><source bridge='br0'/><mac address='52:54:00:12:34:56'/><model type='virtio'/><rom enabled='no'/></interface>
          <channel type='unix'><target type='virtio' name='org.qemu.guest_agent.0'/></channel>
          <tpm model='tpm-crb'><backend type='emulator' version='2.0'/></tpm>
          <serial type='pty'/>
        </devices>
      </domain>
      """
          .formatted(IMAGES);

  private final Env env = Env.system();
  private RealHosts hosts;
  private String sums;

  private interface Phase {
    void run() throws Exception;
  }

  @BeforeAll
  void install(@TempDir Path scratch) throws Exception {
    Path guest = TestHypervisors.buildGuest("uefi");
    hosts = RealHosts.withPackages(scratch, TestHypervisors.PACKAGES, "h1", "h2", OPERATOR);
    TestHypervisors.install(hosts);
    hosts.copyPackage(OPERATOR);
    on("h1", "backstay group operator add alice --to /alice", "tar -C / -cf /keys alice");
    Files.copy(hosts.pathOn("h1", "/keys"), hosts.pathOn(OPERATOR, "/keys"));
    on(OPERATOR, TestHypervisors.INSTALL, "tar -C / -xf /keys");
    Files.copy(guest.resolve("uefi.qcow2"), hosts.pathOn("h2", IMAGES + "/web.qcow2"));
    Files.writeString(hosts.pathOn("h2", "/web.xml"), GUEST);
    on(
        "h2",
        "head -c 1M /dev/urandom >%s/seed.iso".formatted(IMAGES),
        "virsh define /web.xml",
        "virsh start web");
    awaitAgent("h2", "web");
  }

  @AfterAll
  void stop() throws Exception {
    if (hosts != null) hosts.close();
  }

  @Test
  @Order(1)
  void aPolicyBacksUpTheGuestAndADiskThatIsAttachedLater() throws Exception {
    JsonNode added = operator("vm add web --archive a1 --schedule 1d --keep 14d --copy a0");
    assertThat(added.path("warnings")).isEmpty();
    assertThat(operator("point list web-vda --archive a0")).hasSize(1);
    on(
        "h2",
        "qemu-img create -f qcow2 %s/data.qcow2 256M".formatted(IMAGES),
        "virsh attach-disk web %s/data.qcow2 vdb --subdriver qcow2".formatted(IMAGES));
    inGuest(
        "h2",
        "until [ -e /dev/vdb ]; do sleep 1; done; head -c 20000000 /dev/urandom | tee /srv/data >/dev/vdb; sync");
    sums = inGuest("h2", SUMS);

    for (String schedule : List.of("web", "web-copy-a0")) {
      operator("schedule trigger " + schedule);
      String archive = schedule.equals("web") ? "a1" : "a0";
      await("the new moment on " + archive, () -> hasMoment(archive));
    }
    assertThat(operator("point list web-vda").findValuesAsText("proof")).containsOnly("consistent");
    operator("doctor");

    operator("vm add web --continuous");
    operator("vm pause web");
    operator("vm resume web");
    operator("vm add web --continuous no");
  }

  private boolean hasMoment(String archive) throws Exception {
    Set<String> newest = new HashSet<>();
    for (String target : List.of("vda", "vdb", "definition")) {
      RealHosts.CommandResult commandResult =
          asOperator("point list web-%s --archive %s".formatted(target, archive));
      if (commandResult.exit() != 0) return false;
      newest.add(
          Cbor.jsonMapper().readTree(commandResult.out()).findValuesAsText("time").stream()
              .max(Comparator.naturalOrder())
              .orElse(target));
    }
    return newest.size() == 1;
  }

  @Test
  @Order(2)
  void theRunningGuestKeepsItsIdentityToItself() throws Exception {
    assertThat(asOperator("vm restore web --host h1").err())
        .contains("will be a copy", "is running on h2");
    assertThat(asOperator("vm restore web --host h1 --lost h2").err())
        .contains("still running on h2");
  }

  @Test
  @Order(3)
  void oneCommandStartsItOnTheOtherHostWhileEverythingIsKilled() throws Exception {
    String uuid = on("h2", "virsh domuuid web");
    hosts.succeed("wipe", "h2");
    operator("schedule trigger web"); // These backups wait for the lost host.
    assertThat(asOperator("vm restore web --host h1").err()).contains("--lost h2");
    timed(
        "a VM runs on another host",
        () -> {
          operator("vm restore web --as timed --host h1 --lost h2 --start --detach");
          await("the start", () -> on("h1", "virsh list --name").contains("timed"));
        });
    timed("its guest has booted", () -> awaitAgent("h1", "timed"));
    operator("run wait restore-vm/web/s0/timed");
    on("h1", "virsh destroy timed", "virsh undefine timed --nvram");

    Iterator<String> servers =
        List.of("s0", "w0", "a0", "s0", "temporal", "c0", "a0", "s0").iterator();
    for (double seconds = 2; servers.hasNext(); seconds *= 1.3) {
      hosts.run(
          OPERATOR,
          "timeout --foreground -s KILL %.1f backstay --dir /alice vm restore web --host h1 --lost h2 --start"
              .formatted(seconds));
      if (hasRun()) kill(servers.next());
    }
    JsonNode restored = operator("run wait restore-vm/web");

    assertThat(restored.path("warnings").toString())
        .contains("a0 is now the primary archive")
        .doesNotContain("not yet");
    awaitAgent("h1", "web");
    assertThat(inGuest("h1", SUMS)).isEqualTo(sums);
    assertThat(on("h1", "virsh domuuid web")).isEqualTo(uuid);
    assertThat(on("h1", "virsh dumpxml web"))
        .contains("52:54:00:12:34:56", "-sda.iso")
        .doesNotContain("nbd", "state='down'");
    assertThat(on("h1", "ps -o user:20= -C qemu-system-x86_64 -C qemu-system-x86"))
        .contains("libvirt-qemu");
  }

  private boolean hasRun() throws Exception {
    return asOperator("run show restore-vm/web").exit() != ErrorCode.NOT_FOUND.exitCode();
  }

  private void kill(String server) throws Exception {
    String pid =
        server.equals("temporal")
            ? ".temporal.pid"
            : ".servers[] | select(.name == \"%s\") | .pid".formatted(server);
    await(
        "a process of " + server,
        () ->
            hosts.run("h1", "kill -KILL $(backstay status -o json | jq '%s')".formatted(pid)).exit()
                == 0);
  }

  @Test
  @Order(4)
  void itsPolicyBacksItUpFromTheNewHost() throws Exception {
    int before = operator("point list web-vda").size();

    operator("schedule trigger web");

    await("a new moment", () -> operator("point list web-vda").size() > before && hasMoment("a0"));
    assertThat(operator("vm list --host h1").at("/0/disks/1/volume").asText()).isEqualTo("web-vdb");
  }

  @Test
  @Order(5)
  void filesAreDownloadedThroughTheConsole() throws Exception {
    String token = operator("group token add --name files --may see,files").path("token").asText();
    String url =
        Cbor.jsonMapper()
            .readTree(on("h1", "backstay console -o json"))
            .path("url")
            .asText()
            .replaceAll("(//[^/]+).*", "$1");
    for (String file : List.of("/srv/data", "/etc/fstab"))
      timed(
          "the download of " + file,
          () -> {
            String sum =
                on(
                    "h1",
                    "set -o pipefail",
                    "curl -fsSk -H 'Authorization: Bearer %s' %s/api/v1/volumes/web-vda/download -d path=%s | sha256sum"
                        .formatted(token, url, file));
            assertThat(sums).contains(sum.split(" ")[0]);
          });
  }

  @Test
  @Order(6)
  void aScheduledDrillBootsTheGuestAndFailsWithoutItsBootLoader() throws Exception {
    operator("schedule add boots --run drill-vm --volumes 'vm:*' --every 7d --timeout 2m");
    operator("schedule trigger boots");
    await("a drill", () -> !lastDrill().isEmpty());
    assertThat(lastDrill()).isEqualTo("BOOTED");
    System.out.println("a drill: " + operator("run wait vm-drill/web"));

    inGuest("h1", "dd if=/dev/zero of=/dev/vda1 bs=1M count=32; sync");
    operator("backup hash vm:web");
    operator("schedule trigger boots");

    await("a failed drill", () -> lastDrill().equals("FAILED"));
    assertThat(asOperator("doctor").out()).contains("vm-drill-failed", "web-drill.p");
    assertThat(on("h1", "virsh list --all --name", "ls -A " + IMAGES)).doesNotContain("backstay");
  }

  private String lastDrill() throws Exception {
    return operator("vm list --host h1").at("/0/drill/outcome").asText();
  }

  @Test
  @Order(7)
  void aThinDiskOfTwoTebibytesNeedsNoMoreThanTwoGibibytes() throws Exception {
    on(
        "h1",
        "virsh destroy web",
        "mkdir /srv/thin; mount -t tmpfs -o size=2G,mode=755 thin /srv/thin",
        "qemu-img create -f qcow2 /srv/thin/vda 2T",
        "qemu-io -c 'write -P 1 0 32M' -c 'write -P 2 2047G 32M' /srv/thin/vda",
        "echo \"<domain type='qemu'><name>thin</name><memory>65536</memory><os><type>hvm</type></os><devices><disk type='file'><driver type='qcow2'/><source file='/srv/thin/vda'/><target dev='vda'/></disk></devices></domain>\" >/thin.xml",
        "virsh define /thin.xml; virsh start thin --paused");

    timed(
        "vm add and the first backup of a thin 2 TiB disk",
        () -> operator("vm add thin --archive a0 --schedule 1d"));
    timed("its next backup", () -> operator("backup hash vm:thin"));
    timed("its restore", () -> operator("vm restore thin --as thin2 --to " + IMAGES));
    on("h1", "qemu-img compare -U /srv/thin/vda %s/thin2-vda.*".formatted(IMAGES));
  }

  private void awaitAgent(String host, String vm) throws Exception {
    try {
      await("the agent of " + vm, () -> TestHypervisors.isAgentResponding(hosts, host, vm));
    } catch (AssertionError e) {
      throw new AssertionError(hosts.run(host, DIAGNOSE_GUEST.formatted(vm)).toString(), e);
    }
  }

  /** Runs shell commands in the guest, and returns their output. */
  private String inGuest(String host, String commands) throws Exception {
    JsonNode started =
        agent(
            host,
            "guest-exec",
            Map.of("path", "/bin/sh", "arg", List.of("-ec", commands), "capture-output", true));
    JsonNode[] status = new JsonNode[1];
    await(
        commands,
        () -> {
          status[0] = agent(host, "guest-exec-status", Map.of("pid", started.path("pid").asInt()));
          return status[0].path("exited").asBoolean();
        });
    assertThat(status[0].path("exitcode").asInt(-1)).as("%s", status[0]).isZero();
    return new String(
        Base64.getDecoder().decode(status[0].path("out-data").asText()), StandardCharsets.UTF_8);
  }

  private JsonNode agent(String host, String command, Map<String, ?> arguments) throws Exception {
    String request =
        Cbor.jsonMapper().writeValueAsString(Map.of("execute", command, "arguments", arguments));
    return Cbor.jsonMapper()
        .readTree(on(host, "virsh qemu-agent-command web --timeout 60 '%s'".formatted(request)))
        .path("return");
  }

  private String on(String host, String... lines) throws IOException, InterruptedException {
    return hosts.succeed(host, List.of(lines));
  }

  private RealHosts.CommandResult asOperator(String command)
      throws IOException, InterruptedException {
    return hosts.run(OPERATOR, "backstay --dir /alice -o json " + command);
  }

  private JsonNode operator(String command) throws IOException, InterruptedException {
    return Cbor.jsonMapper().readTree(on(OPERATOR, "backstay --dir /alice -o json " + command));
  }

  private void timed(String what, Phase phase) throws Exception {
    long began = env.nanoTime();
    phase.run();
    System.out.printf(Locale.ROOT, "%s: %.1f s%n", what, (env.nanoTime() - began) / 1e9);
  }

  private void await(String what, Callable<Boolean> condition) throws Exception {
    long end = env.nanoTime() + AWAIT_MAX.toNanos();
    while (!condition.call()) {
      if (env.nanoTime() - end > 0)
        throw new AssertionError("no sign of %s%n%s".formatted(what, asOperator("doctor")));
      env.sleep(Duration.ofSeconds(1));
    }
  }
}
