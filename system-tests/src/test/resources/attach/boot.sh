#!/bin/bash
# A host installed from the package, with systemd, udev, LVM and libvirt. It reboots and loses power, and an application's
# mount and a guest's disk come back without a command. PACKAGE is the Debian package, and ROOT a Debian system.
source "${0%/*}/lib.sh"
source "$scripts/hidden.sh"
source "$scripts/lvm.sh"

# Installs Backstay and creates the group at native speed, in the guest's future root file system.
prepare() {
  truncate -s 16G disk.img
  mkfs.ext4 -q disk.img
  mkdir disk root
  mount -o loop disk.img disk
  mkdir disk/{upper,work}
  mount -t overlay -o "lowerdir=$ROOT,upperdir=disk/upper,workdir=disk/work" root root
  mount -t proc proc root/proc
  for directory in sys dev dev/shm; do mount --bind "/$directory" "root/$directory"; done
  cp "$PACKAGE" root/backstay.deb
  cp -r "$scripts" root/test
  echo "SHUTDOWN_TIMEOUT=1" >>root/etc/default/libvirt-guests
  echo "127.0.0.1 localhost" >root/etc/hosts
  echo 'BACKSTAY_JAVA_OPTS=-XX:TieredStopAtLevel=1' >root/etc/default/test
  mkdir root/etc/systemd/system/backstay.service.d
  printf '[Service]\nEnvironmentFile=/etc/default/test\n' >root/etc/systemd/system/backstay.service.d/test.conf
  cat >root/etc/systemd/system/test.service <<END
[Service]
Environment=IN_GUEST=next_boot BACKSTAY=/usr/bin/backstay
EnvironmentFile=/etc/default/test
ExecStart=/bin/bash /test/boot.sh /root
ExecStopPost=/bin/sh -c '[ \$SERVICE_RESULT = success ] || { journalctl -b -p err -n 20; systemctl poweroff -ff; }'
StandardOutput=tty
TTYPath=/dev/ttyS0
[Install]
WantedBy=multi-user.target
END
  cat >root/etc/systemd/system/application.service <<END
[Unit]
RequiresMountsFor=/srv/db
[Service]
WorkingDirectory=/srv/db
ExecStart=/bin/sh -ec 'while date +%%%%s >>/srv/db/lines; do sync /srv/db/lines; sleep 1; done'
[Install]
WantedBy=multi-user.target
END
  env -u BACKSTAY_DIR -u BACKSTAY_TEMPORAL chroot root bash -e <<END
dpkg -i /backstay.deb
systemctl enable test.service
systemctl mask serial-getty@ttyS0.service
trap 'backstay down --yes' EXIT
backstay up --gateways 0
for volume in db guest manual; do backstay volume add \$volume --size 64M; done
END
}

on_host() {
  trap clean_up EXIT
  prepare
  umount -R root disk
  truncate -s 64M extra.img
  # At the normal clock rate, the servers' periodic tasks alone saturate the emulated CPUs, and requests time out.
  export CLOCK_SLOWDOWN=4
  for boot in 1 2 3 4; do
    EXTRA_DISK=extra.img timeout 50m "$scripts/guest" disk.img "$ROOT" /sbin/init 3G | tee console
    grep -q "boot $boot passed" console
  done
  mount -o loop disk.img disk
  grep -x "disconnected" disk/upper/root/at-shutdown
  grep -x "disconnected" disk/upper/root/after-failure
}

# --- in the guest

is_served() { [[ -S $BACKSTAY_DIR/servers/s0/nbd/$1.sock ]] && backstay volume show "$1" >/dev/null 2>&1; }
lines() { wc -l </srv/db/lines; }
has_more_lines() { [[ -e /srv/db/lines ]] && (($(lines) > $1)); }
guest_runs() { [[ $(virsh domstate guest) == running ]]; }

set_up() {
  for volume in db guest manual; do backstay volume attach $volume; done
  for volume in db manual; do mkfs.ext4 -q /dev/backstay/$volume; done
  backstay volume attach db --mount /srv/db
  systemctl enable --now application
  mount /dev/backstay/manual /mnt
  echo unflushed >/mnt/file
  virsh define /dev/stdin <<END
<domain type='qemu'><name>guest</name><memory unit='MiB'>32</memory><os><type>hvm</type></os><devices>
<disk type='block'><driver name='qemu' type='raw'/><source dev='/dev/backstay/guest'/><target dev='vda'/></disk>
</devices></domain>
END
  virsh autostart guest
  virsh start guest
  refused "open in qemu" volume detach guest
  await has_more_lines 0
  step "restarting the service leaves the application running"
  local pid
  pid=$(systemctl show --property=MainPID application)
  systemctl restart backstay
  await has_more_lines $(($(lines) + 2))
  [[ $(systemctl show --property=MainPID application) == "$pid" ]]
}

check_after_boot() {
  await systemctl -q is-active application
  (($(lines) >= $(<lines)))
  await has_more_lines "$(lines)"
  await guest_runs
  if journalctl -b | grep "ordering cycle"; then false; fi
}

start_application() {
  systemctl start application
  await has_more_lines "$(lines)"
}

resize_and_roll_back() {
  step "the kernel's device grows, and is replaced by a restore"
  backstay backup full db
  backstay volume resize db --size 96M
  [[ $(blockdev --getsize64 /dev/backstay/db) == $((96 << 20)) ]]
  resize2fs /dev/backstay/db
  sync /srv/db/lines
  backstay snapshot take db --label good
  touch /srv/db/mistake
  refused "used by .*sh " restore db --in-place --label good --yes
  systemctl stop application
  backstay restore db --in-place --label good --yes
  [[ -s /srv/db/lines && ! -e /srv/db/mistake ]]
  start_application
}

# Requests to Temporal time out if it has to compete with the emulated JVMs for the CPU.
prioritize_temporal() {
  local pid
  pid=$(pgrep -x temporal) && renice -n -15 -p $(ls "/proc/$pid/task") >/dev/null
}

# Prints the open runs or the error, so that a timeout can be diagnosed.
has_no_open_runs() {
  local runs
  runs=$(backstay run list --open -o json 2>&1 | tr -s '[:space:]' ' ')
  step "open runs: $runs"
  [[ ${runs// /} == "[]" ]]
}

# Under emulation, the applications and the automatic runs after a power failure use all of the CPU, and commands time out.
pause_applications() {
  virsh suspend guest
  systemctl stop application
  poll_interval=20 await has_no_open_runs
}

resume_applications() {
  virsh resume guest
  start_application
}

# The shutdown that follows must not wait for the volumes. A unit that stops late records whether they were disconnected.
stop_before_shutdown() {
  systemctl stop backstay
  systemd-run --unit witness --remain-after-exit --property Before=srv-db.mount \
    --property 'ExecStop=/bin/sh -c "test -e /dev/backstay/db || echo disconnected >/root/at-shutdown"' true
}

# The same must hold if the command that stops Backstay fails and leaves the servers running.
break_orderly_stop() {
  await test -e /dev/backstay/manual
  mount /dev/backstay/manual /mnt
  mkdir /run/systemd/system/backstay.service.d
  printf '[Service]\nExecStop=\nExecStop=/bin/false\n' >/run/systemd/system/backstay.service.d/fail.conf
  systemctl daemon-reload
  systemd-run --unit witness --remain-after-exit --property Before=backstay.service \
    --property 'ExecStop=/bin/sh -c "mountpoint /mnt || test -e /dev/backstay/manual || echo disconnected >/root/after-failure"' true
}

next_boot() {
  export BACKSTAY_DIR=/var/lib/backstay/group
  echo >>boots
  local boot
  boot=$(wc -l <boots)
  step "boot $boot"
  await prioritize_temporal
  if ((boot == 1)); then
    await systemctl -q is-active backstay
    convert_disk
  else
    check_after_boot
  fi
  await is_served db
  # The volume named "converted" was created from an existing disk. The third boot retires it.
  if ((boot <= 3)); then
    check_hidden
    await is_served converted
  else
    check_revealed
  fi
  if ((boot == 1)); then set_up; fi
  if ((boot == 2)); then
    if dmesg | grep "nbd.*recovery complete"; then fail "the shutdown did not unmount the volume"; fi
    mount /dev/backstay/manual /mnt
    grep unflushed /mnt/file
    resize_and_roll_back
  fi
  if ((boot == 3)); then
    pause_applications
    backstay volume retire converted --yes
    check_revealed
    check_lvm
    resume_applications
  fi
  lines >lines
  sync lines boots /srv/db/lines
  if ((boot == 3)); then stop_before_shutdown; fi
  if ((boot == 4)); then break_orderly_stop; fi
  step "boot $boot passed"
  case $boot in
    1) systemctl --no-block reboot ;;
    2)
      # stty waits until the console has sent the result. The reset would discard it.
      stty -F /dev/ttyS0 onlcr
      echo b >/proc/sysrq-trigger
      ;;
    3 | 4) systemctl --no-block poweroff ;;
  esac
}

main on_host
