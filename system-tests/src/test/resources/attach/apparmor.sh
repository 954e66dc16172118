#!/bin/bash
# Backs up and restores a VM that Debian's system libvirt confines with AppArmor. Only the hypervisor, h2, runs under the emulated
# kernel; the rest of the group runs at native speed. Start this script in new network, mount and PID namespaces.
# The hypervisor needs two idle cores, or commands time out.
source "${0%/*}/lib.sh"
first_address=192.0.2.1 hypervisor_address=192.0.2.2 shell_port=2000
images=/var/lib/libvirt/images

on_host() {
  patience=600 poll_interval=10
  start_hosts
  on_hypervisor assert_confined web

  step "scheduled backup"
  backstay vm add web --schedule 1d
  has_points 1

  step "drill"
  refused "not confirmed" drill restore --vm web --timeout 20s

  step "continuous backup"
  backstay vm add web --continuous
  await has_points 3
  local count
  count=$(on_hypervisor counter web)
  await has_points $(($(count_points) + 3))

  step "the VM is lost, and starts again before its data has arrived"
  on_hypervisor virsh "undefine web; destroy web"
  backstay vm restore web --in-place --start --yes
  on_hypervisor assert_resumed web "$count"
  on_hypervisor assert_clean
  step done
}

start_hosts() {
  ip link set lo up
  ip tuntap add tap0 mode tap
  ip address add $first_address/24 dev tap0
  ip link set tap0 up
  create_disk
  trap '(($? == 0)) || on_hypervisor print_logs' EXIT # Processes and mounts end with the namespaces.
  local hypervisor_dir=$BACKSTAY_DIR
  BACKSTAY_DIR=$work/first
  backstay up --gateways 0 --address $first_address --listen $first_address
  (umask 077 && echo "correct horse battery staple" >passphrase)
  backstay kit write kit --passphrase-file passphrase

  # The hypervisor joins at native speed, before its address moves to the guest.
  ip address add $hypervisor_address/32 dev lo
  backstay join --dir "$hypervisor_dir" --listen $hypervisor_address \
    "$(backstay host invite h2 --address $hypervisor_address --storages 1 --workers 0)"
  backstay server remove s0 # It would see the VMs of the host that runs the test.
  backstay down --dir "$hypervisor_dir" --yes
  ip address del $hypervisor_address/32 dev lo
  TAP=tap0 guest_minutes=45 in_guest run_hypervisor &
  poll_interval=1 await grep -qs "hypervisor is ready" console
  await lists_vm
}

# on_hypervisor COMMAND...: runs a program, or a function of this script, in the guest.
on_hypervisor() {
  local output
  output=$({ echo "${*@Q}" >&3 && cat <&3; } 3<>/dev/tcp/$hypervisor_address/$shell_port)
  printf %s "${output%SUCCEEDED}"
  [[ $output == *SUCCEEDED ]]
}

lists_vm() { backstay vm list 2>/dev/null | grep web; }
count_points() { backstay point list web-vda -o jsonl | wc -l; }
has_points() { (($(count_points) >= $1)); }

# --- in the guest

run_hypervisor() {
  modprobe virtio_net
  ip address add $hypervisor_address/24 dev eth0
  ip link set eth0 up
  IN_GUEST=run_command busybox nc -ll -p $shell_port -e bash "$0" "$work" &
  start_libvirt
  backstay server run --config "$BACKSTAY_DIR/configs/s1.json" >server.log 2>&1 &
  start_vm
  await grep -q "is listening" server.log
  step "hypervisor is ready"
  wait
}

run_command() {
  local line
  exec 2>&1
  read -r line
  eval "$line"
  echo SUCCEEDED
}

start_libvirt() {
  mkdir /dev/pts
  mount -t devpts devpts /dev/pts
  mount -t securityfs securityfs /sys/kernel/security
  echo 0 >/proc/sys/kernel/printk_ratelimit # Otherwise, denials could be missing from the kernel's log.
  # Hide any VMs and settings of the host that runs the test.
  mkdir -p /disk/libvirt/images
  mount --bind /disk/libvirt /var/lib/libvirt
  mount -t tmpfs -o mode=755 tmpfs /etc/libvirt
  # The profiles allow only Debian's libraries, but the host's linker cache may prefer others, such as those of a newer GCC.
  mount --bind /dev/null /etc/ld.so.cache
  apparmor_parser /etc/apparmor.d/{usr.sbin.libvirtd,usr.lib.libvirt.virt-aa-helper}
  virtlogd --daemon
  libvirtd --daemon
}

# The VM's whole system. Its second sector holds a counter, followed by the value that the counter had at boot.
boot_sector=(
  31c0 8ed8 8ec0       #        xor ax,ax; mov ds,ax; mov es,ax
  bb0080 b90200 ba8000 #        mov bx,0x8000; mov cx,2; mov dx,0x80
  b80102 cd13          #        mov ax,0x201; int 0x13                 read the sector
  8b07 894702          #        mov ax,[bx]; mov [bx+2],ax
  ff07 b80103 cd13     # again: inc word [bx]; mov ax,0x301; int 0x13  write it
  80f201 be1200        #        xor dl,1; mov si,18                    switch disks
  fb f4 4e 75fb ebec   # tick:  sti; hlt; dec si; jnz tick; jmp again  wait a second
)

start_vm() {
  echo "${boot_sector[*]}" | busybox xxd -r -p >$images/vdb.img
  truncate -s 510 $images/vdb.img
  printf '\x55\xaa' >>$images/vdb.img
  truncate -s 16M $images/vdb.img
  qemu-img convert -f raw -O qcow2 $images/vdb.img $images/vda.qcow2
  virsh define /dev/fd/0 <<END
<domain type='qemu'><name>web</name><memory unit='MiB'>32</memory><os><type>hvm</type></os>
<features><smm state='off'/></features><devices>
<disk type='file'><driver type='qcow2'/><source file='$images/vda.qcow2'/><target dev='vda'/><boot order='1'/></disk>
<disk type='file'><driver type='raw'/><source file='$images/vdb.img'/><target dev='vdb'/><boot order='2'/></disk>
<controller type='usb' model='none'/><memballoon model='none'/>
</devices></domain>
END
  virsh start web
  await has_counted web
}

# read_number VM OFFSET: a number on the VM's first disk.
read_number() {
  qemu-img dd -U -f qcow2 "if=$(virsh domblklist "$1" | awk '$1 == "vda" { print $2 }')" of=/run/sectors count=2
  od -An -tu2 -j "$2" -N 2 /run/sectors | tr -d ' '
}
counter() { read_number "$1" 512; }
has_counted() { (($(counter "$1") > 0)); }
has_resumed() { (($(read_number "$1" 514) >= $2)); }

# assert_resumed VM COUNT: the VM has booted from a point at which the counter had reached COUNT.
assert_resumed() {
  assert_confined "$1"
  patience=120 await has_resumed "$@"
}

assert_confined() {
  local pid
  pid=$(<"/run/libvirt/qemu/$1.pid")
  grep -x "libvirt-$(virsh domuuid "$1") (enforce)" "/proc/$pid/attr/current"
  grep -x "libvirtd (enforce)" "/proc/$(</run/libvirtd.pid)/attr/current"
  (($(ps -o uid= "$pid") == $(id -u libvirt-qemu)))
}

# Two denials are harmless, and not caused by Backstay. Debian's profiles omit the configuration of GnuTLS. And when a backup ends,
# libvirt revokes access to all scratch files with the first one, so QEMU cannot make the second one read-only before closing it.
denials() {
  dmesg | grep 'apparmor="DENIED"' | grep -v -e 'name="/etc/gnutls/config"' -e "$images/.*-vdb.scratch.* denied_mask=\"r\""
}

assert_clean() {
  if denials; then fail "AppArmor denied access"; fi
  if find $images /run/libvirt -name '.backstay-*' ! -name '*.scratch' | grep .; then fail "files were left behind"; fi
}

print_logs() {
  tail -n 40 server.log
  denials || true
}

main on_host
