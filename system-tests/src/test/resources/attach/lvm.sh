# Sourced by boot.sh, whose host has LVM: plain volumes are backed up from snapshots, which never stay.

has_snapshot() { [[ -n $(lvs --noheadings --select 'lv_name=~^backstay-') ]]; }
has_no_snapshot() { ! has_snapshot; }
overwrite() { dd if=/dev/urandom of="/dev/vg0/$1" bs=1M count="$2" oflag=direct status=none; }

# Starts a slow backup, and returns when it has its snapshot.
start_backup() {
  backstay backup full "$1" --rate-limit "$2" >backup.log 2>&1 &
  backup=$!
  await has_snapshot
}

backup_fails() {
  if wait "$backup"; then fail "the backup succeeded"; fi
  grep "$1" backup.log || fail "$(<backup.log)"
  await has_no_snapshot
}

check_lvm() {
  truncate -s 160M /disk/pv.img
  vgcreate --physicalextentsize 1M vg0 "$(losetup --find --show /disk/pv.img)"
  lvcreate --size 32M --name data vg0
  lvcreate --size 32M --name target vg0
  lvcreate --size 40M --thinpool pool vg0
  lvcreate --virtualsize 20M --thinpool pool --name thin vg0
  overwrite data 32
  overwrite thin 20
  backstay volume add --kind plain --devices /dev/vg0/data /dev/vg0/thin

  for volume in data thin; do
    step "$volume: the point has the content from before the writes"
    cp "/dev/vg0/$volume" before.img
    start_backup $volume 2MiB/s
    overwrite $volume 2
    wait "$backup" || fail "$(<backup.log)"
    await has_no_snapshot
    # Under emulation, Temporal can be too slow for the check that precedes a restore without --detach.
    backstay restore $volume --to /dev/vg0/target --overwrite --yes --detach
    backstay run wait "restore/$volume/dev/vg0/target"
    cmp -n "$(stat -c %s before.img)" before.img /dev/vg0/target
  done

  step "a classic snapshot overflows"
  start_backup data 1MiB/s
  overwrite data 32
  backup_fails "snapshot overflowed"

  step "a thin pool fills up"
  start_backup thin 256KiB/s
  overwrite thin 17
  backup_fails "90% full"
  overwrite thin 20

  step "the server is killed"
  start_backup data 2MiB/s
  local snapshot
  snapshot=/dev/vg0/$(lvs --noheadings -o lv_name --select 'lv_name=~^backstay-' | xargs)
  kill -KILL "$(storage_pid)"
  await test ! -e "$snapshot"
  wait "$backup" || fail "$(<backup.log)"
  await has_no_snapshot
}
