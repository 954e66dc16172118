# Sourced by the scripts in this directory. Each gets an empty directory as its argument, and exits with 0 if it passes.
# BACKSTAY is the launcher.
set -Eeuo pipefail
scripts=$(cd "${BASH_SOURCE[0]%/*}" && pwd)
cd "$1"
work=$PWD
export BACKSTAY_DIR=$work/disk/g BACKSTAY_NO_BUILD=1 PATH=$PATH:/usr/sbin:/sbin
trap 'echo "FAILED at line $LINENO of ${BASH_SOURCE[0]##*/}: $BASH_COMMAND" >&2' ERR

backstay() { "$BACKSTAY" "$@" </dev/null; }
step() { echo "== $SECONDS s: $*"; }
fail() { echo "FAILED: $*"; exit 1; }

# await COMMAND...: repeats the command until it succeeds.
await() {
  local deadline=$((SECONDS + ${patience:-120}))
  until "$@"; do
    ((SECONDS < deadline)) || fail "timed out: $*"
    sleep "${poll_interval:-0.2}"
  done
}

# refused PATTERN ARGUMENT...: the command must fail, and its message must match.
refused() {
  local output
  if output=$(backstay "${@:2}" 2>&1); then fail "not refused: ${*:2}"; fi
  [[ $output =~ $1 ]] || fail "'$1' is not in: $output"
}

has_finding() { [[ $(backstay doctor -o json || true) == *"\"$1\""* ]]; }
is_healthy() { backstay check >/dev/null; }
storage_pid() { pgrep -f -- "--config $BACKSTAY_DIR/configs/s0.json"; }

# Appends numbered lines to a file, each with fsync, until stop_writer. An I/O error ends it.
start_writer() {
  rm -f "$work/stop"
  echo 0 >"$work/progress"
  (
    for ((line = 1; ; line++)); do
      [[ ! -e $work/stop ]] || exit 0
      echo $line | dd of="$1" oflag=append conv=notrunc,fsync status=none
      echo $line >>"$work/progress"
    done
  ) &
  writer=$!
}
written() { tail -n 1 "$work/progress"; }
has_written() { kill -0 "$writer" || fail "the writer got an error"; (($(written) >= $1)); }
await_writes() { await has_written $(($(written) + 5)); }
stop_writer() { touch "$work/stop"; wait "$writer"; }
has_all_lines() { cmp "$1" <(seq "$(written)"); }

# --- on the host

# Starts a group on its own file system, which a guest can take over.
start_group() {
  create_disk
  backstay up --gateways 0 --while $$ "$@"
}

create_disk() {
  truncate -s "${disk_size:-8G}" disk.img
  mkfs.ext4 -q -m 0 disk.img
  mkdir disk
  mount -o loop disk.img disk
  trap clean_up EXIT
}

clean_up() {
  local code=$? file point
  set +e
  trap - ERR
  touch "$work/stop"
  ((code == 0)) || tail -n 40 "$BACKSTAY_DIR"/logs/s0.log
  for file in "$BACKSTAY_DIR"/servers/s0/attachments/*.json; do
    [[ -e $file ]] && backstay volume detach "$(basename "$file" .json)" --force
  done
  [[ -e $BACKSTAY_DIR ]] && backstay down --yes 2>/dev/null
  for point in $(findmnt -rno TARGET | grep "^$work/" | sort -r); do umount -l "$point"; done
  exit "$code"
}

# Leaves the volume's attachment configured, as after a reboot.
drop_device() {
  local file=$BACKSTAY_DIR/servers/s0/attachments/$1.json
  cp "$file" attachment.json
  backstay volume detach "$1" --force
  mv attachment.json "$file"
}

# in_guest FUNCTION [MEMORY]: runs a function of the calling script under Debian's kernel, with the stopped group's disk.
in_guest() {
  cat >init <<END
#!/bin/bash
export PATH=/usr/bin:/bin HOME=/root BACKSTAY=$BACKSTAY BACKSTAY_JAVA_OPTS=-XX:TieredStopAtLevel=1 BACKSTAY_NO_TRAINING=1
export BACKSTAY_JAVA_HOME=${BACKSTAY_JAVA_HOME:-} BACKSTAY_TEMPORAL=${BACKSTAY_TEMPORAL:-} IN_GUEST=$1 id=$id
mount -t proc proc /proc; mount -t sysfs sys /sys; mkdir /dev/shm; ln -s /proc/self/fd /dev/fd
mount -t tmpfs -o mode=755 tmpfs /run; mount -t tmpfs tmpfs /dev/shm
mount --bind /disk $work/disk; ip link set lo up; hostname localhost
bash $scripts/${0##*/} $work && echo PASSED || { tail -n 40 $work/server.log; dmesg | tail -n 30; }
sync -f /disk; echo o >/proc/sysrq-trigger; sleep 60
END
  chmod +x init
  # Another test's mount namespace may hold a copy of the mount. Only a remount writes everything out in that case, too.
  mount -o remount,ro disk
  umount disk
  timeout "${guest_minutes:-15}m" "$scripts/guest" disk.img / "$work/init" "${2:-2G}" | tee console
  # A new loop device, because that copy would still have the old contents cached.
  local device
  device=$(losetup --find --show disk.img)
  mount "$device" disk
  losetup --detach "$device"
  grep -q ^PASSED console
}

# --- in the guest

# Runs the storage server alone: it needs no other server for attached volumes.
start_storage() {
  backstay server run --config "$BACKSTAY_DIR/configs/s0.json" >>server.log 2>&1 &
}
is_gone() { ! storage_pid >/dev/null; }
kill_storage() { kill -"$1" "$(storage_pid)"; await is_gone; }

# Volume names are unique on the host, because all groups share /dev/backstay.
id=${id:-$$}

# main FUNCTION: the script's last line.
main() {
  if [[ -n ${IN_GUEST:-} ]]; then patience=600 poll_interval=2; fi
  "${IN_GUEST:-$1}"
}
