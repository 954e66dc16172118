#!/bin/bash
# A disk is converted in both directions. The retired volumes keep their points, and never touch the disk again.
source "${0%/*}/lib.sh"
logged=new$id

restores_to() {
  rm -f restored.img
  backstay restore "$1" --to "$work/restored.img"
  cmp restored.img "$2"
}

convert() {
  head -c 16M /dev/urandom | tee first.img >data.img
  backstay volume add old --kind plain --device "$work/data.img" --server s1 --archive a0
  backstay backup full old
  refused "volume retire" volume add "$logged" --device "$work/data.img" --attach
  refused "add --yes" volume retire old
  backstay volume retire old --yes
  backstay volume retire old --yes
  backstay volume add "$logged" --device "$work/data.img" --archive a0 --attach

  dd if=/dev/urandom of="/dev/backstay/$logged" bs=1M count=2 conv=fsync status=none
  backstay snapshot take "$logged"
  exec 5<"/dev/backstay/$logged"
  refused "in use" volume retire "$logged" --yes 5<&-
  cp "/dev/backstay/$logged" second.img
  exec 5<&-
  backstay volume retire "$logged" --yes
  [[ ! -e /dev/backstay/$logged ]]
  cmp data.img second.img
  backstay volume add again --kind plain --device "$work/data.img" --archive a0
  backstay backup full again
}

use_retired_volumes() {
  for volume in old "$logged"; do
    refused "is retired" backup hash "$volume"
    refused "is retired" restore "$volume" --in-place --yes
    refused "is retired" verify "$volume" --source
    refused "is retired" volume resize "$volume" --size 1G
    refused "is retired" volume add "$volume" --size 16M
    backstay verify "$volume"
  done
  backstay backup hash '*'
  backstay status | grep "^old .*retired"
  await is_healthy
  restores_to old first.img
  restores_to "$logged" second.img
}

replace_servers() {
  backstay server remove s1
  backstay server drain a0 --to a1
  backstay server remove a0
  await is_healthy
  restores_to old first.img
  restores_to "$logged" second.img
}

delete_and_undelete() {
  for volume in old "$logged"; do
    backstay volume delete "$volume" --yes
    backstay volume undelete "$volume"
    refused "is retired" backup hash "$volume"
  done
  await is_healthy
  restores_to old first.img
  cmp data.img second.img
}

all() {
  start_group --storages 2 --archives 2
  for part in convert use_retired_volumes replace_servers delete_and_undelete; do
    step $part
    $part
  done
}

main all
