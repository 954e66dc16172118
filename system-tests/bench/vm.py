"""'backstay bench vm' and 'vm-many': the continuous backup of emulated guests, with a private libvirtd.

Arguments: vm|vm-many LAUNCHER DIRECTORY ROUNDS GUESTS. Needs QEMU, libvirt, gcc and libsqlite3-dev.
"""
import bisect, glob, json, os, random, re, shutil, sqlite3, statistics, subprocess, sys, tempfile, time
from datetime import datetime
from pathlib import Path

WHAT, LAUNCHER, WORK, ROUNDS, GUESTS = *sys.argv[1:4], int(sys.argv[4]), int(sys.argv[5])
HERE = Path(__file__).resolve().parent
DISKS = Path(WORK, "disks")
ROUND_SECONDS, BLOCK_BYTES = 60, 4096

# A boot sector that writes a counter to its disk about once a second.
SLOW_WRITER = """.code16
    xor %ax, %ax; mov %ax, %ds; mov %ax, %es
1:  incw 0x8000; mov $0x301, %ax; mov $0x8000, %bx; mov $2, %cx; mov $0x80, %dx; int $0x13
    mov $18, %cx
2:  sti; hlt; loop 2b
    jmp 1b
    .org 510; .word 0xaa55
"""


def run(*command, **options):
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, **options)
    if done.returncode:
        raise RuntimeError(f"{command}: {done.stderr}")
    return done.stdout


def backstay(*arguments):
    return json.loads(run(LAUNCHER, *arguments, "--dir", f"{WORK}/group", "-o", "json"))


def wait_until(condition, interval=1):
    deadline = time.time() + 1800
    while not condition():
        assert time.time() < deadline, "timed out"
        time.sleep(interval)


def start_guest(name, memory_mib, disk_format, boot="", devices=""):
    run("virsh", "define", "/dev/stdin", input=f"""<domain type='qemu'><name>{name}</name><memory unit='MiB'>{memory_mib}</memory>
        <os><type arch='x86_64' machine='pc'>hvm</type>{boot}</os><features><acpi/></features><devices>{devices}
        <disk type='file'><driver type='{disk_format}' cache='none'/><source file='{DISKS}/{name}'/><target dev='vda'/></disk>
        <controller type='usb' model='none'/><memballoon model='none'/></devices></domain>""")
    run("virsh", "start", name)


def points(volume, begin, end):
    listed = [dict(p, time=datetime.fromisoformat(p["time"]).timestamp()) for p in backstay("point", "list", volume)]
    return [p for p in listed if begin <= p["time"] <= end and p["proof"] == "continuous"]


# --- one guest with a database ---------------------------------------------------------------------------------------


def start_database():
    linux, root, data = Path.home() / ".cache/backstay/guest", DISKS / "root", DISKS / "data"
    run(HERE / "../rigs/guest", linux)
    root.mkdir(), data.mkdir()
    run("sh", "-c", f"zcat {linux}/initramfs.gz | cpio -id && sed -i '$s,.*,exec /bin/database,' init", cwd=root)
    run("gcc", "-O2", "-static", "-o", root / "bin/database", HERE / "vm-database.c", "-lsqlite3", "-lm")
    run("sh", "-c", "find . | cpio -o -H newc >../initramfs", cwd=root)
    with sqlite3.connect(data / "shop.db") as db:
        for table, rows in ("accounts", 200_000), ("orders", 1042):
            db.execute(f"CREATE TABLE {table} (id INTEGER PRIMARY KEY, data BLOB)")
            db.executemany(f"INSERT INTO {table} VALUES (?, randomblob(1000))", ((i,) for i in range(rows)))
    run("mkfs.ext4", "-q", "-E", "lazy_itable_init=0", "-d", data, DISKS / "raw", "1G")
    run("qemu-img", "convert", "-O", "qcow2", DISKS / "raw", DISKS / "db")
    run("qemu-img", "resize", DISKS / "db", "40G")
    start_guest("db", 512, "qcow2",
                f"<kernel>{linux}/vmlinuz</kernel><initrd>{DISKS}/initramfs</initrd><cmdline>console=ttyS0 quiet</cmdline>",
                f"<serial type='pty'><log file='{DISKS}/console'/></serial>"
                "<channel type='unix'><target type='virtio' name='org.qemu.guest_agent.0'/></channel>")
    wait_until(reports)


def reports():
    console = (DISKS / "console").read_text(errors="replace")
    assert "error " not in console, console[-500:]
    return [tuple(map(float, found)) for found in re.findall(r"transactions (\d+) (\S+) (\d+\.\d+)\.", console)]


def observe(label):
    before = len(reports())
    time.sleep(ROUND_SECONDS)
    counts, seconds, slowest = zip(*reports()[before + 1:])
    print(f"{label}: {sum(counts) / sum(seconds):.0f} transactions/s, the slowest took {max(slowest) * 1000:.0f} ms")
    return sum(counts) / sum(seconds)


def delays(begin, end):
    """For evenly spread times, how long it took until the archive had committed a later point."""
    made = points("db-vda", begin, time.time())
    stored = [os.stat(glob.glob(f"{WORK}/group/servers/a0/archive/volumes/db-vda/*/*-{p['gid']}.wdiff")[0]).st_ctime for p in made]
    times = [p["time"] for p in made]
    return [stored[bisect.bisect(times, tenth / 10)] - tenth / 10 for tenth in range(int(begin * 10) + 1, int(end * 10))]


def amplification(made):
    """The bytes sent, divided by the blocks that differ between consecutive restored points."""
    hashes = []
    for point in made:
        backstay("restore", "db-vda", "--gid", point["gid"], "--to", DISKS / "copy")
        with open(DISKS / "copy", "rb") as image:
            hashes.append([hash(image.read(BLOCK_BYTES)) for _ in range((1 << 30) // BLOCK_BYTES)])
        os.remove(DISKS / "copy")
    changed = sum(a != b for before, after in zip(hashes, hashes[1:]) for a, b in zip(before, after))
    return sum(point["storedBytes"] for point in made[1:]) / (changed * BLOCK_BYTES)


def collisions(attempts):
    """A resize to the present size needs the same permissions in QEMU as a real one, but leaves the cycles running."""
    failed = 0
    for _ in range(attempts):
        time.sleep(random.random())
        failed += subprocess.run(["virsh", "blockresize", "db", "vda", "40G"], capture_output=True).returncode != 0
    return f"{failed} of {attempts} randomly timed resizes failed"


def one_guest(libvirtd):
    start_database()
    backstay("vm", "add", "db", "--continuous")
    print("CPU:", cpu_shares(libvirtd))
    print(collisions(200))
    ratios, waits = [], []
    for _ in range(ROUNDS):
        backstay("vm", "pause", "db")
        without = observe("backups paused")
        backstay("vm", "resume", "db")
        time.sleep(15)  # The first point holds the changes of the whole pause.
        begin = time.time()
        ratios.append(observe("continuous backup") / without)
        end = time.time()
        wait_until(lambda: points("db-vda", end, time.time()), 3)
        waits += delays(begin, end)
    backstay("vm", "pause", "db")
    print("during a pause,", collisions(20))
    print(f"write rate: {statistics.median(ratios):.2f} of that without backups")
    print(f"restorable after: median {statistics.median(waits):.1f} s, 99% {statistics.quantiles(waits, n=100)[-1]:.1f} s")
    print(f"sent: {amplification(points('db-vda', begin, end)[:5]):.2f} times the changed blocks")


# --- many guests -----------------------------------------------------------------------------------------------------


def cpu_shares(libvirtd):
    """The share of the host's CPU time that each kind of process uses during two rounds."""
    servers = {server["name"]: server["pid"] for server in backstay("status")["servers"]}
    groups = {"storage server": [servers["s0"]], "archive": [servers["a0"]], "worker": [servers["w0"]], "libvirtd": [libvirtd],
              "virsh and guards": subprocess.getoutput(f"pgrep -P {servers['s0']}").split(),
              "QEMU": run("pgrep", "-f", f"blockdev.*{DISKS}").split()}

    def seconds(pids):
        stats = [path.read_text() for pid in pids if (path := Path(f"/proc/{pid}/stat")).exists()]
        return sum(int(ticks) for stat in stats for ticks in stat.rsplit(")")[-1].split()[11:13]) / os.sysconf("SC_CLK_TCK")

    before = {name: seconds(pids) for name, pids in groups.items()}
    time.sleep(2 * ROUND_SECONDS)
    return ", ".join(f"{name} {(seconds(pids) - before[name]) / (2 * ROUND_SECONDS * os.cpu_count()):.1%}" for name, pids in groups.items())


def many_guests(libvirtd):
    run("as", "-o", DISKS / "writer.o", input=SLOW_WRITER)
    names = [f"guest{i}" for i in range(GUESTS)]
    for name in names:
        run("objcopy", "-O", "binary", "-j", ".text", DISKS / "writer.o", DISKS / name)
        os.truncate(DISKS / name, 1 << 30)
        start_guest(name, 16, "raw")
    print("without backups:", cpu_shares(libvirtd))

    def report(label, begin):
        wait_until(lambda: all(vm["continuous"].get("status", {}).get("state") == "CAPTURING" for vm in backstay("vm", "list")), 15)
        print(f"{label}: all guests have continuous points after {time.time() - begin:.0f} s")
        print("CPU:", cpu_shares(libvirtd))
        print(f"the oldest newest point: {max(vm['ageSeconds'] for vm in backstay('vm', 'list'))} s ago")

    begin = time.time()
    backstay("vm", "add", "--all", "--continuous")
    report("vm add", begin)
    backstay("down", "--yes")
    for name in names:
        run("virsh", f"destroy {name}; start {name}")
    begin = time.time()
    backstay("up")
    report("restart", begin)


def main():
    sys.stdout.reconfigure(line_buffering=True)
    DISKS.mkdir(parents=True)
    home = tempfile.mkdtemp()  # The paths of libvirt's sockets must be short.
    # Root would get the host's system libvirt.
    as_user = ["unshare", "--user", "--map-user=1000", "--map-group=1000"] if os.geteuid() == 0 else []
    variables = {f"XDG_{name}": home for name in ("RUNTIME_DIR", "CONFIG_HOME", "CACHE_HOME", "DATA_HOME")}
    daemon = subprocess.Popen([*as_user, "libvirtd"], env=os.environ | variables, stderr=subprocess.DEVNULL)
    os.environ["LIBVIRT_DEFAULT_URI"] = f"qemu:///session?socket={home}/libvirt/libvirt-sock"
    try:
        wait_until(lambda: os.path.exists(f"{home}/libvirt/libvirt-sock"))
        backstay("up")
        (one_guest if WHAT == "vm" else many_guests)(daemon.pid)
    finally:
        for name in run("virsh", "list", "--name").split():
            run("virsh", "destroy", name)
        daemon.terminate()
        daemon.wait()
        shutil.rmtree(home, ignore_errors=True)


if __name__ == "__main__":
    main()
