package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.device.ProgramRunner;
import io.backstay.fake.Prerequisites;
import io.backstay.wire.Cbor;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The Debian package and the tarball, on a host without Java. */
@Tag("hosts")
class PackageIT {
  @TempDir private Path scratch;

  /** Rules N11, N12 and W1. */
  @Test
  void aFreshHostHasARestorablePointAndRestartsItsGroup() throws Exception {
    try (RealHosts hosts = RealHosts.fresh(scratch, "h1")) {
      hosts.copyPackage("h1");
      Prerequisites.requirePrograms("lintian");
      Path copy = Files.copy(hosts.pathOn("h1", "/backstay.deb"), scratch.resolve("backstay.deb"));
      Process lintian =
          new ProcessBuilder("lintian", "--fail-on", "error", copy.toString())
              .redirectErrorStream(true)
              .start();
      String tags = lintian.inputReader().readAllAsString();
      assertThat(lintian.waitFor()).as(tags).isZero();
      String first =
          hosts.succeed(
              "h1",
              List.of(
                  "if type java; then exit 1; fi",
                  "apt-get install --yes --no-install-recommends /backstay.deb",
                  "backstay up",
                  "head -c 16M /dev/urandom >/disk.img",
                  "backstay volume add vol0 --kind plain --device /disk.img",
                  "backstay backup full vol0",
                  "for server in c0 s0 p0 a0 w0 g0 temporal; do",
                  "  echo $server: $(ps -o user:20= -p $(pgrep -of configs/$server.json))",
                  "done",
                  "cd /var/lib/backstay/group",
                  "as() { runuser -u backstay -- \"$@\" 2>/dev/null; }",
                  "as cat certs/p0.key >/dev/null",
                  "if as cat ca/ca.key || as cat operator/operator.key || as cat group.json; then exit 1; fi",
                  "if runuser -u backstay-gateway -- test -x /var/lib/backstay/group; then exit 1; fi"));
      assertThat(first)
          .contains("c0: backstay", "p0: backstay", "w0: backstay", "temporal: backstay")
          .contains("s0: root", "a0: root", "g0: backstay-gateway");

      hosts.succeed("kill", "h1");
      hosts.succeed("up", "h1");
      String afterwards =
          hosts.succeed(
              "h1",
              List.of(
                  "systemctl start backstay", // returns when the group is up
                  "backstay restore vol0 --to /restored.img",
                  "cmp /disk.img /restored.img",
                  "storage() { backstay status -o json | grep -A3 '\"s0\"' | grep pid; }",
                  "before=$(storage)",
                  "dpkg -i /backstay.deb",
                  "test \"$(storage)\" = \"$before\" && echo an upgrade restarts no storage",
                  "echo 11111111 >/usr/lib/backstay/.app/current/build", // a later build
                  "backstay host upgrade --dry-run",
                  "if backstay host upgrade --finish; then exit 1; fi",
                  "backstay host upgrade",
                  "test \"$(storage)\" != \"$before\"",
                  "backstay host upgrade --finish",
                  "before=$(storage)",
                  "systemctl stop backstay-a0.slice", // what systemd does when a0 runs out of
                  // memory
                  "test \"$(storage)\" = \"$before\" && echo a0 is a unit of its own",
                  "dpkg --remove backstay",
                  "ls /var/lib/backstay/group/servers"));
      assertThat(afterwards)
          .contains("an upgrade restarts no storage", "a0 is a unit of its own")
          .contains("would restart c0, s0, p0, a0, w0, g0", "c0, s0, p0, a0, w0, g0 run backstay")
          .endsWith("s0\nw0\n");

      String purged =
          hosts.succeed(
              "h1",
              List.of(
                  "dpkg --purge backstay </dev/null",
                  "ls /var/lib/backstay",
                  "dpkg -i /backstay.deb >/dev/null",
                  "echo delete | script -qec 'dpkg --purge backstay' /dev/null",
                  "test -e /var/lib/backstay || echo deleted after the answer"));
      assertThat(purged)
          .contains("/var/lib/backstay stays", "group")
          .contains("Type \"delete\"", "deleted after the answer");
    }
  }

  @Test
  void theTarballInstallsUpgradesAndUninstalls() throws Exception {
    try (RealHosts hosts = RealHosts.fresh(scratch, "h1")) {
      Path tarball = hosts.makePackage("tar", false);
      JsonNode sbom =
          Cbor.jsonMapper()
              .readTree(
                  Path.of(tarball.toString().replaceFirst("-linux-.*", ".cdx.json")).toFile());
      assertThat(sbom.findValuesAsText("name"))
          .contains("openjdk", "go.temporal.io/server", "org.eclipse.angus:angus-mail");
      new ProgramRunner(System.getenv("PATH"))
          .run("env", "-C", tarball.getParent().toString(), "sha256sum", "--check", "SHA256SUMS");
      Files.move(tarball, hosts.pathOn("h1", "/backstay.tar.gz"));
      hosts.succeed(
          "h1",
          List.of(
              "tar -xf /backstay.tar.gz -C /srv",
              "/srv/backstay-*/install.sh",
              "backstay up --yes --config /usr/share/doc/backstay/examples/minimal.yaml",
              "backstay backup db",
              "backstay server set a0 --buffers 16"));
      hosts.succeed("kill", "h1");
      hosts.succeed("up", "h1");

      String output =
          hosts.succeed(
              "h1",
              List.of(
                  "systemctl is-enabled backstay",
                  "systemctl start backstay",
                  "/srv/backstay-*/install.sh",
                  "backstay verify db",
                  "/srv/backstay-*/install.sh --uninstall",
                  "find /usr /etc -name '*backstay*'",
                  "pgrep -a java || ls /var/lib/backstay/group/servers"));

      assertThat(output)
          .contains("backstay host upgrade")
          .endsWith("were kept\na0\nc0\ng0\np0\ns0\nw0\n");
    }
  }
}
