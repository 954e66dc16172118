package io.backstay.e2e;

import io.backstay.device.ProgramRunner;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/**
 * Sets up the hosts h1 and h2 with Debian's libvirt, as a group that is installed from the package.
 */
public final class TestHypervisors {
  static final String PACKAGES =
      "libvirt-daemon-system libvirt-clients qemu-system-x86 qemu-utils ovmf swtpm swtpm-tools guestfish libguestfs-xfs linux-image-cloud-amd64 7zip nbdfuse nbdkit fuse3 curl jq python3-aiosmtpd";
  static final String INSTALL = "apt-get install --yes --no-install-recommends /backstay.deb";

  /** These hosts are containers, so libvirt cannot create cgroups and namespaces of its own. */
  private static final String[] HYPERVISOR = {
    "printf 'cgroup_controllers = []\\nnamespaces = []\\nremember_owner = 0\\n' >>/etc/libvirt/qemu.conf",
    "systemctl restart libvirtd || { journalctl -u libvirtd -n 20; false; }",
    "ip link add br0 type bridge",
    "[ -e /dev/fuse ] || mknod -m 666 /dev/fuse c 10 229"
  };

  private TestHypervisors() {}

  /**
   * Call right after the boot. Later, libvirtd may be exiting because it is idle, and a restart can
   * then fail.
   */
  static void prepare(RealHosts hosts) throws Exception {
    for (String host : List.of("h1", "h2")) hosts.succeed(host, List.of(HYPERVISOR));

    hosts.copyPackage("h1", "h2");
  }

  /** Like {@link #prepare}, and also installs the package and creates the group. */
  static void install(RealHosts hosts) throws Exception {
    prepare(hosts);
    hosts.succeed(
        "h1",
        List.of(
            INSTALL,
            "backstay up --address h1",
            "echo 'a long passphrase' >pass",
            "backstay kit write kit --passphrase-file pass"));
    String invitation =
        hosts.succeed("h1", List.of("backstay host invite h2 --storages 1 --archives 1"));
    hosts.succeed(
        "h2", List.of(INSTALL, "echo %s | backstay join -".formatted(invitation.strip())));
  }

  /** Returns the directory with the guest's files. */
  public static Path buildGuest(String... options) throws Exception {
    Path guest = Path.of(System.getProperty("user.home"), ".cache/backstay/guest");
    Path script =
        Path.of(System.getProperty("backstay.root", ".."), "system-tests/rigs/guest").toRealPath();
    new ProgramRunner(System.getenv("PATH"))
        .run(
            script.toString(),
            Stream.concat(Stream.of(guest.toString()), Stream.of(options)).toArray(String[]::new));
    return guest;
  }

  static boolean isAgentResponding(RealHosts hosts, String host, String vm) throws Exception {
    return hosts
            .run(host, "virsh qemu-agent-command %s '{\"execute\":\"guest-ping\"}'".formatted(vm))
            .exit()
        == 0;
  }
}
