# Sourced by boot.sh: a converted disk with a file system, an LVM physical volume and a RAID member stays hidden from the host.

convert_disk() {
  step "a disk is converted"
  printf ',16M\n,24M\n,16M\n' | sfdisk --quiet /dev/vdb
  udevadm settle
  mkfs.ext4 -q -L converted /dev/vdb1
  vgcreate inner /dev/vdb2
  lvcreate --size 8M --name data inner
  mdadm --create /dev/md0 --run --level 1 --raid-devices 1 --force --metadata 1.2 /dev/vdb3
  udevadm settle
  [[ -e /dev/disk/by-label/converted && -e /dev/inner/data ]]
  refused "in use|used by" volume add converted --device /dev/vdb --attach
  [[ -z $(find /etc/udev/rules.d -name '*backstay*') ]]
  vgchange --activate n inner
  mdadm --stop /dev/md0
  backstay volume add converted --device /dev/vdb --attach
}

check_hidden() {
  step "the converted disk is hidden"
  await test -e /dev/backstay/converted
  udevadm settle
  [[ -z $(find /dev/disk/by-{label,uuid,partuuid} -lname '*/vdb*') && ! -e /dev/inner ]]
  if grep -s '^md' /proc/mdstat; then fail "the RAID was assembled"; fi
  [[ $(readlink -f /dev/disk/by-label/converted) == /dev/nbd*p1 ]]
}

check_revealed() {
  step "a retired volume's disk is visible again"
  udevadm settle
  [[ $(readlink -f /dev/disk/by-label/converted) == /dev/vdb1 ]]
}
