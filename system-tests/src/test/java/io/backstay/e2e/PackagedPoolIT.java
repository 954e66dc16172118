package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Rules Q15 and Q16: a pool of ext4 file systems on a host that joined with the package. */
@Tag("hosts")
@Tag("pool")
class PackagedPoolIT {
  /** A host has no loop devices of its own. The kernel frees them when they are unmounted. */
  private static final String LOOP_DEVICES =
      "mknod /dev/loop-control c 10 237; for n in $(seq 0 255); do mknod /dev/loop$n b 7 $n; done";

  private static final String NEW_DISK =
      "new() { rm -f /disk$1; mkfs.ext4 -q /disk$1 256M; mount -m -o loop /disk$1 /mnt/d$1; }";

  @TempDir private Path scratch;

  @Test
  void aDiskIsReplacedAndThePoolWaitsForLateMountsAfterABoot() throws Exception {
    assertTrue(Files.exists(Path.of("/dev/loop-control")), "loop devices");
    try (RealHosts hosts = RealHosts.fresh(scratch, "h1", "h2")) {
      join(hosts);
      hosts.succeed(
          "h1",
          List.of(
              "head -c 16M /dev/urandom >/volume.img",
              "backstay volume add vol0 --kind plain --device /volume.img --archive a1",
              "backstay backup full vol0"));

      hosts.succeed("h2", List.of("umount --lazy /mnt/d3"));
      assertThat(hosts.run("h2", "backstay disk init a1 /mnt/d3").err())
          .contains("no operator key", "ssh h1");
      assertThat(hosts.succeed("h1", List.of("backstay disk fail a1 /mnt/d3 --yes")))
          .contains("was given up");
      assertThat(hosts.succeed("h1", List.of("backstay verify --full 2>&1")))
          .contains("no damage found", "missing shards cannot be checked");
      hosts.succeed("h2", List.of(NEW_DISK, "new 3"));
      hosts.succeed("h1", List.of("backstay disk init a1 /mnt/d3", "backstay disk add a1 /mnt/d3"));
      assertThat(hosts.succeed("h2", List.of("backstay disk status")))
          .contains("2+1, healthy", "SMART unknown: smartctl is not installed");

      hosts.succeed("kill", "h2");
      hosts.succeed("up", "h2");
      assertThat(hosts.succeed("h2", List.of("systemctl start backstay", "backstay disk status")))
          .contains("unavailable");
      assertThat(hosts.succeed("h2", List.of("find /mnt -mindepth 2"))).isEmpty();
      // Without the first disk, the restore needs the rebuilt one.
      hosts.succeed(
          "h2",
          List.of(
              LOOP_DEVICES,
              "for n in 2 3; do mount -o loop /disk$n /mnt/d$n; done",
              "timeout 120 sh -c \"until backstay disk status | grep -q 'restore only'; do :; done\""));
      hosts.succeed(
          "h1",
          List.of("backstay restore vol0 --to /restored.img", "cmp /volume.img /restored.img"));
    }
  }

  private static void join(RealHosts hosts) throws Exception {
    hosts.copyPackage("h1", "h2");
    for (String host : List.of("h1", "h2"))
      hosts.succeed(host, List.of("apt-get install --yes --no-install-recommends /backstay.deb"));
    String invitation =
        hosts.succeed(
            "h1",
            List.of(
                "backstay up --address h1 >&2",
                "echo 'seven purple kettles drift north' >/passphrase",
                "backstay kit write /first.kit --passphrase-file /passphrase >&2",
                "backstay host invite h2 --archives 1 --workers 0"));
    hosts.succeed(
        "h2",
        List.of(
            LOOP_DEVICES,
            NEW_DISK,
            "new 1; new 2; new 3",
            "backstay join %s --erasure-code 2+1 --disks /mnt/d1,/mnt/d2,/mnt/d3"
                .formatted(invitation.strip())));
  }
}
