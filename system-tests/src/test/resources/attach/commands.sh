#!/bin/bash
# The commands for attached volumes, with bad input, a resize, a rollback and a server that is down.
source "${0%/*}/lib.sh"
volume=db$id
device=/dev/backstay/$volume

bad_input() {
  truncate -s 16M plain.img
  backstay volume add plain --kind plain --device "$work/plain.img"
  backstay backup full plain
  refused "only logged volumes" volume attach plain
  refused "no volume|unknown" volume attach nothing

  backstay volume add "$volume" --size 64M
  refused "has no file system" volume attach "$volume" --mount mnt
  [[ ! -e $device && ! -e mnt ]]
  backstay volume attach "$volume"
  backstay volume attach "$volume"
  backstay backup full "$volume"
  mkfs.ext4 -q "$device"
  mkdir -p full/file
  refused "contains files" volume attach "$volume" --mount full
  refused "already mounted" volume attach "$volume" --mount disk
  refused "nonsense|bad option" volume attach "$volume" --mount mnt --mount-options nonsense
  [[ $(backstay volume show "$volume" -o json | jq -c .volume.attachment.mountPoint) == null && -e $device ]]
  refused "is attached" volume standby add "$volume" --server s1

  backstay volume attach "$volume" --mount mnt --mount-options noatime
  backstay volume attach "$volume" --mount mnt --mount-options noatime
  findmnt -no OPTIONS mnt | grep noatime
  refused "already mounted" volume attach "$volume" --mount elsewhere
  truncate -s 16M mnt/inner.img
  refused "on an attached volume" volume add inner --kind plain --device "$work/mnt/inner.img"
  refused "on an attached volume" volume add inner --kind plain --device "$device"
  refused "on an attached volume" restore plain --to "$work/mnt/restored.img"
  echo "a passphrase for this test" >passphrase
  chmod 600 passphrase
  mkdir mnt/bucket
  refused "on an attached volume" bucket add inner "$work/mnt/bucket" --passphrase-file passphrase
  refused "mounted at $work/mnt" volume delete "$volume" --yes
  refused "mounted at $work/mnt" down
}

restart_and_resize() {
  start_writer mnt/lines
  await_writes
  backstay server restart s0
  await_writes
  backstay volume resize "$volume" --size 128M
  [[ $(blockdev --getsize64 "$device") == $((128 << 20)) ]]
  backstay down --yes
  backstay up --while $$
  await_writes
  stop_writer
  has_all_lines mnt/lines
}

rollback() {
  local old
  old=$(backstay volume show "$volume" -o json | jq -r .volume.nbdUri)
  fsfreeze --freeze mnt && fsfreeze --unfreeze mnt
  backstay snapshot take "$volume" --label good
  rm mnt/lines
  exec 5<mnt/inner.img
  refused "bash \(pid $$\)" restore "$volume" --in-place --label good --yes 5<&-
  refused "bash \(pid $$\)" volume detach "$volume" 5<&-
  exec 5<&-
  backstay restore "$volume" --in-place --label good --dry-run | grep "is unmounted during the restore"
  backstay restore "$volume" --in-place --label good --yes
  has_all_lines mnt/lines
  for uri in "$old" "nbd+unix:///$volume?${old#*\?}" "nbd+unix:///?${old#*\?}"; do
    [[ $(qemu-img info "$uri" 2>&1 || true) == *"replaced by an in-place restore"* ]]
  done
  nbdinfo --size "$(backstay volume show "$volume" -o json | jq -r .volume.nbdUri)"
}

findings() {
  await is_healthy
  umount mnt
  has_finding device-missing
  backstay volume attach "$volume"
  is_healthy
  backstay volume stop "$volume" --yes
  start_writer mnt/waiting
  refused "would hang" volume detach "$volume"
  await has_finding device-stalled
  refused CRITICAL check
  backstay volume start "$volume"
  await_writes
}

forced_detach() {
  backstay down --yes
  backstay volume detach "$volume" --force
  if wait "$writer"; then fail "the writer saw no error"; fi
  [[ ! -e $device ]]
  backstay up --while $$
  backstay volume attach "$volume" --mount mnt
  has_all_lines mnt/waiting || [[ $(wc -l <mnt/waiting) == $(($(written) + 1)) ]]
  backstay volume detach "$volume"
  backstay volume detach "$volume"
  [[ ! -e $device && -z $(ls mnt) ]]
  backstay volume attach "$volume"
  backstay volume delete "$volume" --yes
  [[ ! -e $device && -z $(ls "$BACKSTAY_DIR/servers/s0/attachments") ]]
}

all() {
  start_group --storages 2
  for part in bad_input restart_and_resize rollback findings forced_detach; do
    step $part
    $part
  done
}

main all
