# "backstay bench attach": an attached volume with continuous backup, as applications see it. Sourced by bench.sh; needs root.

# Sets `peer` to a block device that nbdkit serves through the same driver as the attached volume's.
attach_peer() {
  nbdkit -U "$work/peer.sock" -P "$work/peer.pid" file "$work/peer"
  if [[ $(readlink "$device") == */nbd* ]]; then
    peer=/dev/$(nbd-client -unix "$work/peer.sock" -name peer | grep -o 'nbd[0-9]\+')
  else
    touch "$work/peer.fuse"
    qemu-storage-daemon --daemonize --pidfile "$work/daemon.pid" \
      --blockdev "driver=nbd,node-name=peer,server.type=unix,server.path=$work/peer.sock" \
      --export "type=fuse,id=peer,node-name=peer,writable=on,mountpoint=$work/peer.fuse"
    peer=$(losetup --find --show "$work/peer.fuse")
  fi
}

detach_all() {
  set +e
  [[ -e $database/postmaster.pid ]] && pg pg_ctl -D "$database" -m immediate -s stop
  bs volume detach "${device##*/}" --force >/dev/null
  case $peer in /dev/nbd*) nbd-client -d "$peer" ;; /dev/loop*) losetup -d "$peer" ;; esac
  cat "$work"/{daemon,peer}.pid 2>/dev/null | xargs -r kill
  bs down --yes >/dev/null 2>&1
  rm -rf "$work"/{group,log,peer,peer.*,daemon.pid} "$databases"
}

pg() { (cd / && setpriv --reuid postgres --regid postgres --clear-groups "$postgres_bin/$1" "${@:2}"); }

# iops DEVICE PATTERN
iops() {
  settle
  fio --name=x --filename="$1" --direct=1 --ioengine=libaio --iodepth=16 --bs=4k --rw="$2" --time_based --runtime="$seconds_each" \
    --output-format=json | jq '.jobs[0] | .read.iops + .write.iops | floor'
}

# tps DIRECTORY: transactions per second of a database below this directory.
tps() {
  database=$1/data
  if [[ ! -e $database ]]; then
    install -d -o postgres -m 700 "$database"
    pg initdb --auth trust -D "$database" >/dev/null
  fi
  pg pg_ctl -D "$database" -o "-c listen_addresses= -k $database" -l "$database/log" -s start
  pg pgbench -h "$database" -i -s 10 -q 2>/dev/null
  settle
  pg pgbench -h "$database" -n -c 8 -T $((seconds_each * 3)) | awk '$1 == "tps" { printf "%d", $3 }'
  pg pg_ctl -D "$database" -s stop
}

# Kills the storage server under a writer. Prints how long the writer waited, and how much of that was after serving resumed.
pause_after_kill() {
  local socket=$work/group/servers/s0/nbd/${device##*/}.sock killed served resumed
  kill -KILL "$(pid_of s0)"
  killed=$EPOCHREALTIME
  rm "$socket"
  dd if=/dev/zero of="$device" bs=4k count=1 oflag=direct conv=fsync status=none &
  until [[ -S $socket ]]; do sleep 0.02; done
  served=$EPOCHREALTIME
  wait $!
  resumed=$EPOCHREALTIME
  awk "BEGIN { printf \"after SIGKILL, a write waited %.1f s; %.1f s of that after serving resumed\n\", $resumed - $killed, $resumed - $served }"
}

attach() {
  local round pattern
  postgres_bin=$(printf '%s\n' /usr/lib/postgresql/*/bin | tail -n 1)
  [[ -x $postgres_bin/pgbench ]] || die 1 "PostgreSQL is missing"
  device=/dev/backstay/bench$$ peer="" database=/nonexistent
  databases=$(mktemp -d /var/tmp/backstay-bench.XXXXXX) # PostgreSQL's user may not be able to enter the work directory
  chmod 755 "$databases"
  trap detach_all EXIT
  bs up --gateways 0 >/dev/null
  bs volume add "${device##*/}" --size "$size" --log-size $((size * 2)) --attach >/dev/null
  dd if=/dev/urandom of="$work/peer" bs=1M count=$((size >> 20)) status=none
  attach_peer
  dd if=/dev/urandom of="$device" bs=1M count=$((size >> 20)) oflag=direct status=none
  bs snapshot take "${device##*/}" >/dev/null # waits until the archive has caught up
  for ((round = 0; round < rounds; round++)); do
    for pattern in randwrite randread; do
      echo "4 KiB $pattern, depth 16: Backstay $(iops "$device" $pattern) IOPS, nbdkit $(iops "$peer" $pattern)"
    done
  done
  mkfs.ext4 -q -F "$device"
  bs volume attach "${device##*/}" --mount "$databases/attached" >/dev/null
  for ((round = 0; round < rounds; round++)); do
    echo "pgbench, 8 clients: attached $(tps "$databases/attached") per second, plain disk $(tps "$databases")"
  done
  # Last, because a new server process is slower until the JVM has compiled its code.
  umount "$databases/attached"
  for ((round = 0; round < rounds; round++)); do pause_after_kill; done
  [[ $(bs volume show "${device##*/}" | jq -r .volume.protection) == [Cc][Oo][Nn]* ]] ||
    die 1 "continuous backup was interrupted, so these figures mean nothing"
}
