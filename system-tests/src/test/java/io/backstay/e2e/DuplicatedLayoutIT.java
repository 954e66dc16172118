package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * An administrator's first day, on two empty Debian hosts: install the package, apply the example
 * of the duplicated layout, mount a volume, protect a VM, lose an archive, get the mail, recover
 * and upgrade (rules CF1, CF3 and CF6).
 */
@Tag("hosts")
@Tag("vm")
@Timeout(value = 40, unit = TimeUnit.MINUTES)
class DuplicatedLayoutIT {
  private static final String LAYOUT = "/usr/share/doc/backstay/examples/duplicated.yaml";
  private static final String WORKLOADS =
      """
      volumes:
        files: {size: 64M, storage: s0, archives: [a0, a1], mount: /srv/files}
        web-vda: {beforeCut: touch /hooked, retention: {a1: {keepDaily: 30}}}
      vms:
        web: {continuous: true, archives: [a1], standby: h1, exclude: [vdb]}
      notifications:
        admins: {mail: [admin@example.com], report: "07:00"}
      """;
  private static final String GUEST =
      """
      <domain type='qemu'><name>web</name><memory>65536</memory><os><type>hvm</type></os><devices>
        <disk type='file'><driver type='qcow2'/><source file='/var/lib/libvirt/images/vda'/><target dev='vda'/></disk>
        <disk type='file'><driver type='qcow2'/><source file='/var/lib/libvirt/images/vdb'/><target dev='vdb'/></disk>
      </devices></domain>
      """;

  private RealHosts hosts;

  @Test
  void fromEmptyHostsToARecoveredAndUpgradedGroup(@TempDir Path scratch) throws Exception {
    try (RealHosts started =
        RealHosts.withPackages(scratch, TestHypervisors.PACKAGES, "h1", "h2")) {
      hosts = started;
      TestHypervisors.prepare(hosts);
      createGroup();
      addWorkloads();
      loseAnArchive();
      upgrade();
    }
  }

  private void createGroup() throws Exception {
    on("h1", TestHypervisors.INSTALL);
    on("h2", TestHypervisors.INSTALL);
    assertThat(hosts.run("h2", "backstay up --config " + LAYOUT).err())
        .contains("must be created on the host that has s0");
    String invite =
        "backstay host invite h2 --storages 1 --proxies 1 --archives 1 --location rack=r2";
    assertThat(partly("h1", "backstay up --yes --config " + LAYOUT)).contains(invite);
    on("h1", "echo 'a long passphrase' >pass", "backstay kit write kit --passphrase-file pass");
    on("h2", "echo %s | backstay join -".formatted(on("h1", invite).strip()));
    for (String host : List.of("h1", "h2")) on(host, "backstay config apply --yes " + LAYOUT);
    on("h1", "backstay backup db", "backstay volume certificate db --name client --to /client");
    for (String host : List.of("h1", "h2"))
      on(
          "h1",
          "qemu-io -c 'write -P 7 0 1M' --object tls-creds-x509,id=tls,dir=/client,endpoint=client --image-opts driver=nbd,host=%s,port=10809,export=db,tls-creds=tls"
              .formatted(host));
  }

  private void addWorkloads() throws Exception {
    on("h1", "systemd-run aiosmtpd -n -l localhost:25 -c aiosmtpd.handlers.Mailbox /mail");
    // A container has no device files of its own.
    on(
        "h1",
        "mknod /dev/loop-control c 10 237",
        "for i in $(seq 0 63); do mknod /dev/loop$i b 7 $i; done");
    Files.writeString(hosts.pathOn("h2", "/web.xml"), GUEST);
    on(
        "h2",
        "cd /var/lib/libvirt/images",
        "for disk in vda vdb; do qemu-img create -qf qcow2 $disk 1G; done",
        "qemu-io -c 'write -P 9 0 4M' vda",
        "virsh define /web.xml",
        "virsh start web");
    Files.writeString(hosts.pathOn("h1", "/workloads.yaml"), WORKLOADS);
    Files.writeString(
        hosts.pathOn("h2", "/workloads.yaml"),
        WORKLOADS.substring(0, WORKLOADS.indexOf("notifications")));

    assertThat(partly("h1", "backstay config apply /workloads.yaml --yes"))
        .contains("create a file system")
        .doesNotContain("failed");
    on(
        "h1",
        "mkfs.ext4 -q /dev/backstay/files",
        "backstay config apply /workloads.yaml",
        "echo precious >/srv/files/note",
        "sync -f /srv/files",
        "backstay snapshot take files");
    on("h2", "backstay config apply /workloads.yaml");
    on("h1", "backstay backup hash vm:web");
    on("h2", "test -e /hooked");
    assertThat(hosts.run("h1", "backstay verify web-vda --source").err())
        .contains("cannot be compared");
    on(
        "h1",
        "backstay schedule add proof --run verify-source --volumes '*' --every 7d 2>&1 | grep 'cannot be compared'",
        "backstay schedule trigger proof",
        "timeout 120 sh -c 'until backstay schedule list | grep \"^proof .*completed\"; do sleep 2; done'",
        "backstay schedule set proof --volumes db,files");
    for (String host : List.of("h1", "h2"))
      on(
          host,
          "backstay config diff /workloads.yaml",
          "backstay config export | tee /export.yaml",
          "backstay config diff /export.yaml --prune");
    awaitMail("daily report");
  }

  private void loseAnArchive() throws Exception {
    on(
        "h1",
        "backstay volume add old --size 16M --server s0 --archive a0,a1",
        "backstay backup old",
        "backstay volume retire old --yes");
    on(
        "h1",
        "mv /var/lib/backstay/group/servers/a0 /lost",
        "pkill -KILL -f configs/[a]0.json || true");
    assertThat(awaitMail("CRITICAL: archive lost (a0)")).contains("Cause: ", "Next: ");
    on("h1", "echo later >/srv/files/other", "sync -f /srv/files", "backstay recover run --yes");
    awaitMail("resolved: archive lost (a0)");
    assertThat(
            on("h1", "backstay file get files /note --archive a0 --to /found", "cat /found/note"))
        .endsWith("precious\n");
    on(
        "h1",
        "backstay restore web-vda --archive a0 --to /web.img",
        "qemu-io -f raw -c 'read -P 9 0 4M' /web.img");
  }

  private void upgrade() throws Exception {
    for (String host : List.of("h1", "h2"))
      on(
          host,
          "dpkg -i /backstay.deb",
          "echo 11111111 >/usr/lib/backstay/.app/current/build",
          "backstay host upgrade");
    on(
        "h1",
        "backstay host upgrade --finish",
        "echo upgraded >/srv/files/note",
        "sync -f /srv/files",
        "backstay snapshot take files",
        "timeout 300 sh -c 'until backstay doctor; do sleep 10; done'");
    on("h1", "backstay config diff " + LAYOUT, "backstay volume detach files");
  }

  private String awaitMail(String subject) throws Exception {
    return on(
        "h1",
        "timeout 300 sh -c 'until grep -rlF \"%s\" /mail/new; do sleep 2; done' >/matches || { cat /mail/new/*; false; }"
            .formatted(subject),
        "xargs cat </matches");
  }

  private String partly(String host, String command) throws Exception {
    return on(host, "code=0; %s || code=$?".formatted(command), "test $code = 3");
  }

  private String on(String host, String... lines) throws Exception {
    String out = hosts.succeed(host, List.of(lines));
    System.out.printf("%s$ %s%n%s", host, String.join("; ", lines), out);
    return out;
  }
}
