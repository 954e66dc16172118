# "backstay bench WHAT": Backstay beside other programs that do the same work on the same disk. Sourced by the launcher.
# docs/reference/benchmarks.md has results. Compare ratios only: contenders run in turn, and the disk is shared.

bench_help() {
  cat <<'EOF'
Usage: backstay bench WHAT [--size 4G] [--rounds 3] [--seconds 6] [--volumes 500] [--points 120960] [--dir DIRECTORY]
       backstay bench fleet [--guests 10] [--days 30] [--scale 1] [--independent] [--dir DIRECTORY]

  full-backup  beside nbdkit and nbdcopy, dd, qemu-img, restic; peak memory of the servers
  restore      beside a download through the gateway, nbdkit and nbdcopy, dd, qemu-img
  nbd          a logged volume beside nbdkit and qemu-nbd, with fio
  attach       an attached volume beside nbdkit, with fio, and beside a plain disk, with pgbench; needs root
  files        single files from XFS on LVM, beside guestfish
  hash-backup  after 1 percent of the blocks changed, beside restic and rsync
  continuous   what continuous backup costs clients, and how far behind an archive is at --rate (50) MiB/s
  vm           continuous backup of a Linux guest that runs SQLite: delay, cost for the guest, data sent
  vm-many      the CPU time for --guests continuous guests, also after all have been restarted
  many         a group of --volumes, a tenth of them logged and written, with 96 MiB of heap
  console      the first screen with --volumes in Chromium, also while an archive hangs; memory with 50 viewers
  pool         an archive with a 4+2 pool beside a plain one: backup, restore, rebuild, apply and scrub
  bucket       upload to SeaweedFS and restore from it, beside restic; space and changes
  fleet        disk usage and inodes after daily backups of guests of --scale GiB each, beside restic; needs root.
               The guests are clones of one template, or with --independent, separate installations
  thin         every job on a plain and a logged volume of 8 TiB (or --size) with 64 MiB of data
  age          --volumes (1) with a generated history of --points (a week), with 96 MiB of heap
  age-pool     the same history in a 4+2 pool: space, inodes, start, memory, rebuild and retention
  age-real     the same number of points through real servers, with replication and retention; takes an hour
  endurance    a logged volume under random writes for --seconds, such as 600

It needs about six times the size on the disk. As root it empties the page cache before each run.
EOF
}

# --- measuring -----------------------------------------------------------------------------------------------------

# A command in the group of the benchmark.
bs() { "$launcher" "$@" --dir "$work/group" -o json; }

pid_of() { bs status | jq --arg name "$1" '.servers[] | select(.name == $name).pid'; }

# Nothing waits to be written, and sources are read from the disk.
settle() {
  sync
  if [[ -w /proc/sys/vm/drop_caches ]]; then echo 3 >/proc/sys/vm/drop_caches; fi
}

# took COMMAND: sets `seconds` to what the shell command took; what it prints goes to a log.
took() {
  local begun=${EPOCHREALTIME//[.,]/}
  bash -euo pipefail -c "$1" >"$work/log" 2>&1 || die 1 "failed: $1"$'\n'"$(tail -n 20 "$work/log")"
  seconds=$((${EPOCHREALTIME//[.,]/} - begun))
  seconds=$((seconds / 1000000)).$(printf %06d $((seconds % 1000000)))
}

# race TITLE [BEFORE]: runs the contenders in turn, after the shell command BEFORE in each round. Each result is checked against
# the source, outside of the measured time.
race() {
  local round i
  declare -A all=()
  for ((round = 0; round < rounds; round++)); do
    bash -euc "${2:-:}"
    for ((i = 0; i < ${#names[@]}; i++)); do
      local at=$(((i + round) % ${#names[@]}))
      rm -rf "$work/copy"
      settle
      took "${commands[at]}"
      bash -euo pipefail -c "${checks[at]}" >"$work/log" 2>&1 ||
        die 1 "the result of ${names[at]} differs from its source, so its time of $seconds s means nothing"$'\n'"$(tail -n 20 "$work/log")"
      all[$at]+=" $seconds"
      say "round $((round + 1)) of $rounds: ${names[at]} $seconds s"
    done
  done
  rm -rf "$work/copy"
  printf '\n%-40s median s [from - to]\n' "$1"
  for ((i = 0; i < ${#names[@]}; i++)); do
    tr ' ' '\n' <<<"${all[$i]# }" | sort -n |
      awk -v name="${names[i]}" '{ s[NR] = $1 } END { printf "%-40s %8.2f [%.2f - %.2f]\n", name, (s[int((NR + 1) / 2)] + s[int(NR / 2) + 1]) / 2, s[1], s[NR] }'
  done
}

# contender NAME COMMAND CHECK: the shell command CHECK fails unless the result of COMMAND equals the source. Both may use $work/copy.
contender() { names+=("$1"); commands+=("$2"); checks+=("$3"); }

# archived SOURCE: prints a check that the newest point of vol0 equals the file.
archived() { echo "$launcher restore vol0 --to $work/copy --dir $work/group; cmp '$1' $work/copy"; }

# Largest resident memory of each server so far.
peaks() {
  local name pid
  bs status | jq -r '.servers[] | "\(.name) \(.pid)"' | while read -r name pid; do
    awk -v name="$name" '/VmHWM/ { printf "peak memory of %s: %d MiB\n", name, $2 / 1024 }' "/proc/$pid/status"
  done
}

# client URI HOW...: fio as a client of a volume; prints its report of the one job.
client() {
  local uri=$1
  shift
  fio --name=x --ioengine=nbd --thread --output-format=json --uri="$uri" --size="$size" --group_reporting "$@" |
    sed -n '/^{/,$p' | jq '.jobs[0]'
}

# Sets `api` to a curl command with a token and the beginning of the API's URL; append a path.
open_api() {
  echo "Authorization: Bearer $(bs group token add --may see,files 2>/dev/null | jq -r .token)" >"$work/group/bench-token"
  api="curl -sSf -H @$work/group/bench-token $(bs console 2>/dev/null | jq -r '.url | split("/#")[0]')/api/v1"
}

# --- what is measured ----------------------------------------------------------------------------------------------

# Half of the volume is random, a quarter can be compressed, the rest is zero; every byte is written.
make_image() {
  image=$work/image-$size
  copied="cmp '$image' $work/copy" # the check of a contender that copies it
  [[ -e $image ]] && return
  say "making an image of $size bytes, once"
  local bytes=$((size))
  {
    head -c $((bytes / 2)) /dev/urandom
    head -c $((bytes / 4)) <(base64 -w 0 /dev/urandom)
    head -c $((bytes - bytes / 2 - bytes / 4)) /dev/zero
  } >"$image.new"
  mv "$image.new" "$image"
}

# copies SOURCE: the other programs.
copies() {
  contender "nbdkit file | nbdcopy" "nbdkit --readonly -U - file '$1' --run 'nbdcopy --flush \"\$uri\" $work/copy'" "$copied"
  contender "dd, direct" "dd 'if=$1' of=$work/copy bs=1M iflag=direct oflag=direct conv=sparse,fsync" "$copied"
  contender "qemu-img convert" "qemu-img convert -f raw -O raw -T none -t none '$1' $work/copy" "$copied"
}

full_backup() {
  make_image
  bs up >/dev/null
  bs volume add vol0 --kind plain --device "$image" >/dev/null
  contender "backstay backup full" "$launcher backup full vol0 --dir $work/group" "$(archived "$image")"
  copies "$image"
  local restic="RESTIC_PASSWORD=b restic -q --no-cache -r $work/copy"
  contender "restic backup" "$restic init; $restic backup '$image'" "$restic dump latest '$image' | cmp '$image'"
  race "full backup of $size bytes"
  peaks
}

restore() {
  make_image
  bs up >/dev/null
  bs volume add vol0 --kind plain --device "$image" >/dev/null
  bs backup full vol0 >/dev/null
  contender "backstay restore" "$launcher restore vol0 --to $work/copy --dir $work/group" "$copied"
  open_api
  contender "download through the gateway" "$api/volumes/vol0/download -d '' -o $work/copy; sync $work/copy" "$copied"
  # Like the archive, the other programs need not read the zeroes.
  cp --sparse=always "$image" "$work/source"
  copies "$work/source"
  race "restore of $size bytes"
  peaks
}

# A guest with its root on LVM. Each round closes the point, so that its first request has to start the appliance.
files() {
  type -P guestfish >/dev/null || die 1 "missing programs: guestfish"
  local source=$work/source i name
  mkdir -p "$source/root/etc"
  echo "/dev/vg/root / xfs defaults 0 0" >"$source/root/etc/fstab"
  echo guest >"$source/root/etc/hostname"
  head -c 256M /dev/urandom >"$source/root/large"
  took "guestfish -N $source/disk=bootrootlv:/dev/vg/root:ext4:xfs:1G -m /dev/vg/root copy-in $source/root/* /"
  bs up >/dev/null
  bs volume add vol0 --kind plain --device "$source/disk" >/dev/null
  bs backup full vol0 >/dev/null
  for ((i = 0; i < rounds; i++)); do
    timed "the first file" file get vol0 /etc/fstab --to "$work/copy/etc"
    timed "the next file" file get vol0 /etc/hostname --to "$work/copy/etc"
    timed "a file of 256 MiB" file get vol0 /large --to "$work/copy"
    took "diff -r $source/root $work/copy; rm -r $work/copy"
    for name in $(bs export list vol0 | jq -r '.[].name'); do bs export close vol0 "$name" --yes >/dev/null; done
    timed_shell "guestfish, one file" "guestfish --ro --format=raw -a $source/disk -m /dev/vg/root download /etc/fstab - | cmp $source/root/etc/fstab"
  done
}

hash_backup() {
  make_image
  local source=$work/source restic="RESTIC_PASSWORD=b restic -q --no-cache -r $work/restic"
  cp "$image" "$source"
  bs up >/dev/null
  bs volume add vol0 --kind plain --device "$source" >/dev/null
  bs backup full vol0 >/dev/null
  contender "backstay backup hash" "$launcher backup hash vol0 --dir $work/group" "$(archived "$source")"
  # Without --force and --ignore-times, both skip a file whose size and time look unchanged. rsync compares only whole seconds.
  contender "restic backup" "$restic backup --force $source" "$restic dump latest $source | cmp $source"
  contender "rsync --inplace" "rsync --inplace --no-whole-file --ignore-times $source $work/rsync" "cmp $source $work/rsync"
  took "$restic init"
  local i
  for i in 1 2; do took "${commands[i]}"; done
  race "1 percent of the blocks changed" \
    "fio --name=x --filename=$source --rw=randwrite --bs=4k --iodepth=16 --end_fsync=1 --randseed=\$RANDOM --size=$size --io_size=$((size / 100)) >/dev/null"
}

# add_logged NAME [OPTION...]: prints the address of a new logged volume.
add_logged() {
  bs volume add "$1" --kind logged --size "$size" --log-size $((size > 1 << 30 ? size : 1 << 30)) "${@:2}" >/dev/null
  bs volume show "$1" | jq -r .volume.nbdUri
}

nbd() {
  local own file=$work/peer socket=$work/peer.sock name how uri server i
  local rows=(
    "4 KiB random write, depth 1|--rw=randwrite --bs=4k --iodepth=1"
    "4 KiB random write, depth 16|--rw=randwrite --bs=4k --iodepth=16"
    "4 KiB write and flush, 16 clients|--rw=randwrite --bs=4k --fsync=1 --numjobs=16"
    "1 MiB sequential write|--rw=write --bs=1m --iodepth=4"
    "4 KiB random read, depth 16|--rw=randread --bs=4k --iodepth=16"
    "1 MiB sequential read|--rw=read --bs=1m --iodepth=4"
  )
  local servers=(
    "backstay|"
    "nbdkit file|nbdkit -f -U $socket file $file"
    "qemu-nbd|qemu-nbd -f raw -t -e 128 --cache=none --aio=native -k $socket $file"
  )
  bs up >/dev/null
  own=$(add_logged bench)
  client "$own" --rw=write --bs=1m --iodepth=4 >/dev/null
  dd if=/dev/zero of="$file" bs=1M count=$((size >> 20)) oflag=direct status=none
  printf '%-36s %-12s %10s %8s %10s\n' "" server "per second" MiB/s "p99 in us"
  for ((i = 0; i < rounds; i++)); do
    for name in "${rows[@]}"; do
      how=${name#*|}
      for server in "${servers[@]}"; do
        uri=$own
        if [[ -n ${server#*|} ]]; then
          uri=nbd+unix:///?socket=$socket
          rm -f "$socket"
          ${server#*|} >/dev/null 2>&1 &
          until nbdinfo --size "$uri" >/dev/null 2>&1; do sleep 0.1; done
        fi
        settle
        # shellcheck disable=SC2086 # a list of words
        client "$uri" $how --time_based --runtime="$seconds_each" |
          jq -r '(if .write.total_ios > 0 then .write else .read end) | "\(.iops) \(.bw_bytes) \(.clat_ns.percentile["99.000000"])"' |
          awk -v row="${name%%|*}" -v server="${server%%|*}" '{ printf "%-36s %-12s %10d %8d %10d\n", row, server, $1, $2 / 1048576, $3 / 1000 }'
        client "$uri" --rw=randwrite --bs=4k --iodepth=16 --io_size=4m --randrepeat=0 --verify=crc32c --verify_state_save=0 >/dev/null ||
          die 1 "${server%%|*} does not return what was written to it, so its figures mean nothing"
        if [[ -n ${server#*|} ]]; then kill $! && wait $! || true; fi
      done
    done
  done
}

# delays VOLUME: for each point that came from the log, the seconds from its cut until the archive committed the last of its files.
delays() {
  local diffs=$work/group/servers/a0/archive/volumes/$1/diffs gid time
  bs point list "$1" | jq -r '.[] | "\(.gid) \(.time)"' | while read -r gid time; do
    find "$diffs" -maxdepth 1 -name "*-$gid.*" -printf '%C@\n' | sort -n | tail -n 1 |
      awk -v cut="$(date -d "$time" +%s.%N)" '{ print $1 - cut }'
  done
}

continuous() {
  local protected alone i writes="--rw=randwrite --bsrange=4k-32k --iodepth=16"
  bs up --storages 2 >/dev/null
  protected=$(add_logged protected --server s0)
  alone=$(add_logged alone --server s1)
  for i in "$protected" "$alone"; do client "$i" --rw=write --bs=1m --iodepth=4 >/dev/null; done
  bs backup full protected >/dev/null
  say "$rate MiB/s of random writes for $seconds_each s"
  # shellcheck disable=SC2086 # a list of words
  client "$protected" $writes --rate="${rate}m" --time_based --runtime="$seconds_each" >/dev/null
  bs snapshot take protected >/dev/null # This waits for the points that are still on their way.
  delays protected | sort -n | awk '{ s[NR] = $1 } END {
    printf "delay until a new point is restorable: median %.2f s, longest %.2f s (%d points)\n", s[int((NR + 1) / 2)], s[NR], NR }'
  for ((i = 0; i < rounds; i++)); do
    for name in protected alone; do
      settle
      # shellcheck disable=SC2086 # a list of words
      client "${!name}" $writes --io_size=$((size / 4)) |
        jq -r --arg name "$name" '"burst, \($name): \(.write.bw_bytes / 1048576 | floor) MiB/s"'
    done
  done
  peaks
}

# Heap in use after a full collection.
heaps() {
  local name pid jcmd
  bs status | jq -r '.servers[] | "\(.name) \(.pid)"' | while read -r name pid; do
    jcmd=$(dirname "$(readlink "/proc/$pid/exe")")/jcmd
    "$jcmd" "$pid" GC.class_histogram |
      awk -v name="$name" '/^Total/ { printf "live heap of %s: %d MiB\n", name, $3 / 1048576 }'
  done
}

# Nine of ten volumes are plain. The others are logged, and clients write to them all the time.
many() {
  local at="--dir $work/group" logged=$((volumes / 10)) i uri jobs=() started
  ((logged > 0)) || die 2 "--volumes is at least 10"
  export BACKSTAY_HEAP=96m
  mkdir -p "$work/source"
  for ((i = logged; i < volumes; i++)); do head -c 1M /dev/urandom >"$work/source/plain$i.img"; done
  bs up >/dev/null
  started=$(bs status | jq -c '[.servers[].pid]')
  {
    echo volumes:
    for ((i = 0; i < logged; i++)); do echo "  logged$i: {size: 16M}"; done
    for ((i = logged; i < volumes; i++)); do echo "  plain$i: {kind: plain, device: $work/source/plain$i.img}"; done
  } >"$work/group.yaml"
  timed "config apply of $volumes volumes" config apply "$work/group.yaml"
  for uri in $(bs volume list | jq -r '.[].nbdUri // empty'); do jobs+=(--name=x "--uri=$uri"); done
  fio --ioengine=nbd --thread --size=16M --rw=randwrite --bs=4k --rate_iops=5 --time_based --runtime=1d "${jobs[@]}" >/dev/null &
  writer=$!
  bs schedule add bench --run backup --volumes '*' --every 365d >/dev/null
  timed_shell "scheduled full backup of all" "$launcher schedule trigger bench $at
    until $launcher schedule list $at -o json | jq -e '.[0].outcome // \"running\" | . != \"running\"'; do sleep 10; done
    $launcher schedule list $at -o json | jq -e '.[0].outcome | debug == \"completed\"'"
  for i in status "status -o json" doctor check; do contender "backstay $i" "$launcher $i $at" true; done
  contender "backstay config diff" "$launcher config diff $work/group.yaml $at" true
  settle() { :; } # These commands are measured as people use them, with a warm cache.
  race "$volumes volumes, $logged of them being written"
  bs status | jq -r '[.volumes[] | select(.kind == "logged") | .ageSeconds] | "the newest point of a logged volume is at most \(max) s old"'
  heaps
  peaks
  kill "$writer" || die 1 "the clients of the logged volumes have ended"
  [[ $(bs status | jq -c '[.servers[].pid]') == "$started" ]] || die 1 "a server was restarted: see the logs"
}

# scatter TARGET PATTERN PIECES: writes 1 MiB to each of so many places, spread evenly over the volume.
scatter() {
  local i
  for ((i = 0; i < $3; i++)); do echo "write -q -P $((($2 + i) % 255 + 1)) $((size / $3 * i + $2 * 2 ** 20)) 1M"; done |
    qemu-io -f raw "$1" >/dev/null
}

# thin_change TARGET: holes get data, and data become a hole.
thin_change() {
  scatter "$1" 5 4
  qemu-io -f raw -d unmap -c "write -q -z -u $((size / 64)) 1M" "$1"
}

# timed_shell LABEL COMMAND: prints how long a shell command takes.
timed_shell() {
  took "$2"
  printf '%-40s %8.2f s\n' "$1" "$seconds"
}

# timed LABEL WORD...: the same for a command of Backstay.
timed() { timed_shell "$1" "$launcher ${*:2} --dir $work/group"; }

# thin_jobs VOLUME: what is the same for both kinds. $work/source has the data that the volume should have.
thin_jobs() {
  local archive
  timed "replication" replicate "$1" --to a1
  timed "verify" verify "$1" --archive a0
  timed "verify against the source" verify "$1" --archive a0 --source
  for archive in a0 a1; do
    timed "restore from $archive" restore "$1" --archive $archive --to "$work/copy"
    took "qemu-img compare -f raw -F raw $work/source $work/copy"
    rm "$work/copy"
    printf '%-40s %8d MiB\n' "space at $archive" "$(du -sm "$work/group/servers/$archive/archive/volumes/$1" | cut -f 1)"
  done
  echo "both restored copies equal the source"
}

thin() {
  local source=$work/source uri
  bs up --archives 2 >/dev/null
  truncate -s "$size" "$source"
  scatter "$source" 0 64
  echo "a plain volume of $(numfmt --to=iec "$size")iB with 64 MiB of data"
  bs volume add plain --kind plain --device "$source" --archive a0 >/dev/null
  timed "full backup" backup full plain
  timed "hash backup, unchanged" backup hash plain
  thin_change "$source"
  timed "hash backup, 5 MiB changed" backup hash plain
  thin_jobs plain

  printf '\na logged volume with the same data\n'
  truncate -s "$size" "$work/peer"
  bs volume add logged --kind logged --device "$work/peer" --log-size 512M --archive a0 >/dev/null
  uri=$(bs volume show logged | jq -r .volume.nbdUri)
  scatter "$uri" 0 64
  timed "full backup" backup full logged
  thin_change "$uri"
  timed "snapshot, 5 MiB changed" snapshot take logged
  thin_jobs logged
  echo
  peaks
}

endurance() {
  local uri
  bs up >/dev/null
  uri=$(add_logged bench)
  client "$uri" --rw=write --bs=1m --iodepth=4 >/dev/null
  client "$uri" --rw=randwrite --bs=4k --iodepth=16 --time_based --runtime="$seconds_each" |
    jq -r '.write | "\(.iops | floor) writes per second, p99.9 \(.clat_ns.percentile["99.900000"] / 1000000) ms, longest \(.clat_ns.max / 1000000) ms"'
}

run_bench() {
  local what=${1:-} tool missing=()
  [[ $what == [a-z]* ]] || { bench_help; return; }
  shift
  size=4G rounds=3 seconds_each=6 volumes=500 writer= work=$app_root/bench names=() commands=() checks=()
  rate=50 points=120960 guests=10 days=30 scale=1 independent=
  case $what in
    thin) size=8T ;;
    age | age-pool | age-real) size=1G volumes=1 ;;
  esac
  while (($#)); do
    case $1 in
      --size) size=$2 ;;
      --rounds) rounds=$2 ;;
      --rate) rate=$2 ;;
      --seconds) seconds_each=$2 ;;
      --volumes) volumes=$2 ;;
      --points) points=$2 ;;
      --guests) guests=$2 ;;
      --days) days=$2 ;;
      --scale) scale=$2 ;;
      --independent) independent=independent; shift; continue ;;
      --dir) work=$(realpath -m -- "$2") ;;
      *) die 2 "there is no option $1; see backstay bench" ;;
    esac
    shift 2 || die 2 "the last option has no value"
  done
  size=$(numfmt --from=iec "${size%iB}") || die 2 "--size is a size such as 4G"
  for tool in fio jq nbdkit nbdcopy nbdinfo qemu-img qemu-io qemu-nbd restic rsync; do
    type -P "$tool" >/dev/null || missing+=("$tool")
  done
  ((${#missing[@]} == 0)) || die 1 "missing programs: ${missing[*]}"
  mkdir -p "$work"
  trap '[[ -z $writer ]] || kill $writer 2>/dev/null || true; bs down --yes >/dev/null 2>&1; rm -rf "$work"/{group,disks,copy,source,peer,restic,rsync,peer.sock,log,rounds}' EXIT
  case $what in
    full-backup | hash-backup | restore | files | nbd | continuous | many | thin | endurance) "${what/-/_}" ;;
    attach)
      # shellcheck source=system-tests/bench/attach.sh
      source "$root/system-tests/bench/attach.sh"
      attach
      ;;
    vm | vm-many) python3 "$root/system-tests/bench/vm.py" "$what" "$launcher" "$work" "$rounds" "$guests" ;;
    console)
      # shellcheck source=system-tests/bench/console.sh
      source "$root/system-tests/bench/console.sh"
      console
      ;;
    fleet)
      # shellcheck source=system-tests/bench/fleet.sh
      source "$root/system-tests/bench/fleet.sh"
      fleet
      ;;
    pool)
      # shellcheck source=system-tests/bench/pool.sh
      source "$root/system-tests/bench/pool.sh"
      pool
      ;;
    bucket)
      # shellcheck source=system-tests/bench/pool.sh
      source "$root/system-tests/bench/pool.sh"
      # shellcheck source=system-tests/bench/bucket.sh
      source "$root/system-tests/bench/bucket.sh"
      bucket
      ;;
    age | age-pool | age-real)
      # shellcheck source=system-tests/bench/pool.sh
      source "$root/system-tests/bench/pool.sh"
      # shellcheck source=system-tests/bench/age.sh
      source "$root/system-tests/bench/age.sh"
      "${what/-/_}"
      ;;
    *) die 2 "there is no benchmark '$what'; see backstay bench" ;;
  esac
}
