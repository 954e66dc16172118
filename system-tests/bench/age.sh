# "backstay bench age": volumes with a long history, served with 96 MiB of heap. Sourced by bench.sh.
# Every restored point is compared with the model in AgedVolume.

export BACKSTAY_HEAP=96m
at="--dir $work/group"
mapfile -t aged_volumes < <(seq -f 'old%g' "$volumes")

# The generator and the model are test code.
aged() { (run_from system-tests io.backstay.e2e.AgedVolumeGenerator "$@"); }

heap_of_a0() { heaps | grep ' a0:'; }

# restored VOLUME GID ROUND [OPTION...]: restores a point, and compares it with the model after that round.
restored() {
  rm -f "$work/copy"
  timed_shell "restore gid $2 of $1${4:+ ${*:4}}" "$launcher restore $1 --gid $2 --to $work/copy $at ${*:4}"
  aged compare "$work/copy" "$3" || die 1 "gid $2 of $1 was restored with wrong data"
  rm -f "$work/copy"
}

# awaited TITLE CONDITION [PAUSE]: times how long it takes until a shell command succeeds. It is tried every PAUSE (5) seconds.
awaited() { timed_shell "$1" "until $2; do sleep ${3:-5}; done"; }

add_aged() {
  bs volume add "${aged_volumes[@]}" --kind logged --size "$size" --archive a0 >/dev/null
}

# The commands that must be as fast with a long history as with a short one.
questions() {
  local volume=${aged_volumes[0]} when
  when=$(bs point list "$volume" --last 5 | jq -r '.[0].time')
  names=() commands=() checks=()
  contender "status" "$launcher status $at" :
  contender "point list --last 20" "$launcher point list $volume --last 20 $at" :
  contender "restore --at TIME --dry-run" "$launcher restore $volume --at $when --to $work/copy --dry-run $at" :
  open_api
  contender "console: timeline of 30 days" \
    "$api/volumes/$volume/timeline -G -d steps=500 -d from=$(date -u -d '-30 days' +%FT%TZ) -d to=$(date -u +%FT%TZ)" :
  (settle() { :; } && race "$1")
}

# up_aged [OPTION...]: creates a group with a generated, bundled history. Sets `last` to its last gid, and `started` to the archive's pid.
up_aged() {
  bs up "$@" >/dev/null
  add_aged
  bs down --yes >/dev/null
  say "generating $points points for each of ${#aged_volumes[@]} volumes"
  last=$(aged generate "$work/group" "$size" "$points" "${aged_volumes[@]}")
  bs up >/dev/null
  started=$(pid_of a0)
  awaited "first start: list the points" "$launcher status $at -o json | jq -e 'all(.volumes[]; .newestRestorable)'"
  awaited "first start: index and hash backup" \
    "$launcher status $at -o json | jq -e 'all(.volumes[]; .protection == \"CONTINUOUS\")'"
  [[ $(pid_of a0) == "$started" ]] || die 1 "the archive was restarted: see its log"
  # The group works in the background for some more minutes. The measurements wait for the index.
  awaited "first start: the rest of the index" \
    "[[ -z \$(find $work/group/servers/a0/archive -path '*/index/*' -newermt '-10 seconds' -print -quit) ]]"
}

# replicated VOLUME: copies the history to a1. The rate includes the first image and the start of the run.
replicated() {
  local count
  timed "replicate" replicate "$1" --to a1
  count=$(bs point list "$1" --archive a1 | jq length)
  echo "a1 has $count points: $(jq -n "$count / $seconds | floor") per second"
  restored "$1" "$last" "$last" --archive a1
}

# A history from the generator, without an index, as an earlier release would have left it.
age() {
  local volume=${aged_volumes[0]} last gid files started round
  bs up >/dev/null
  add_aged
  bs backup full "$volume" >/dev/null
  aged write "$work/group" "$size" 1 9 "$volume" >/dev/null
  bs snapshot take "$volume" >/dev/null
  questions "with ten points"
  heap_of_a0
  bs down --yes >/dev/null
  rm -rf "$work/group"

  files=$work/group/servers/a0/archive/volumes/$volume
  up_aged --archives 2
  settle
  kill -9 "$started"
  awaited "restart after SIGKILL, cold cache" "$launcher point list $volume --last 1 $at" 0
  started=$(pid_of a0)
  questions "with $points points"
  for gid in $((last / 8)) $((last / 2)) $((last - 1)); do
    settle
    timed_shell "export gid $gid and read a block" \
      "qemu-io -r -f raw -c 'read 0 4k' \"\$($launcher export open $volume --gid $gid --name bench $at -o json | jq -r .nbdUri)\""
    bs export close "$volume" bench >/dev/null
  done
  settle
  # The newest point is made of the second image and the last nine tenths of the diffs.
  timed_shell "read the image and the diffs once" \
    "{ find $files/image-000001* -type f; find $files/diffs -maxdepth 1 -type f | awk -F '[-.]' '\$(NF - 1 - /bundle\$/) > $((points / 10))'; } | xargs cat | wc -c"
  settle
  restored "$volume" "$last" "$last"
  for volume in "${aged_volumes[@]}"; do
    round=$((last / 8 + (RANDOM * 32768 + RANDOM) % (last * 7 / 8)))
    restored "$volume" "$round" "$round"
  done
  du -sh --apparent-size "$files/diffs/index" "$files/diffs" | sed "s|$files/||"
  sleep 65 # An idle archive empties its caches.
  heap_of_a0
  bs retention set "$volume" --keep-within $(((points - points / 7) * 5))s >/dev/null
  timed_shell "retention removes the oldest seventh" "$launcher retention apply $volume $at"
  restored "$volume" "$last" "$last"
  replicated "$volume"
  [[ $(pid_of a0) == "$started" ]] || die 1 "the archive was restarted: see its log"
  peaks
}

# The same history in a 4+2 pool: its space and inodes, and the archive's start, memory, rebuild and retention.
age_pool() {
  local volume=${aged_volumes[0]} last started
  up_aged --test --disks "$(pool_disks)"
  echo "stored: $(bs volume show "$volume" | jq '[.. | .storedBytes? | numbers] | max / 1048576 | floor') MiB for each volume"
  echo "the pool's disks: $(du -sm "$work/disks" | cut -f 1) MiB in $(du -s --inodes "$work/disks" | cut -f 1) inodes"

  settle
  kill -9 "$started"
  awaited "restart after SIGKILL, cold cache" "$launcher point list $volume --last 1 $at" 0
  started=$(pid_of a0)
  settle
  restored "$volume" "$last" "$last"
  replace_disk a0
  timed "scrub" verify --full
  sleep 65 # An idle archive empties its caches.
  heap_of_a0
  bs retention set "$volume" --keep-within $(((points - points / 7) * 5))s >/dev/null
  timed_shell "retention removes the oldest seventh" "$launcher retention apply $volume $at"
  rm -r "$(pool_disk 1)" "$(pool_disk 2)"
  until [[ $(pool_state a0) == restore[-_]only ]]; do sleep 1; done
  say "two disks are missing now"
  restored "$volume" "$last" "$last"
  [[ $(pid_of a0) == "$started" ]] || die 1 "the archive was restarted: see its log"
  peaks
}

# The same writes through real servers, while replication and retention run.
age_real() {
  local volume=${aged_volumes[0]} started first step=$((points / 12 + 1)) round gid
  bs up --archives 2 >/dev/null
  add_aged
  bs backup full "$volume" >/dev/null
  bs retention set "$volume" --keep-last $((points * 5 / 6)) >/dev/null
  started=$(bs status | jq -c '[.servers[].pid]')
  aged write "$work/group" "$size" 1 "$points" "$volume" >"$work/rounds" &
  writer=$!
  for ((first = step; first < points + step; first += step)); do
    until (($(wc -l <"$work/rounds") >= (first < points ? first : points))); do
      kill -0 "$writer" 2>/dev/null || (($(wc -l <"$work/rounds") == points)) || die 1 "the client has ended"
      sleep 1
    done
    say "$(wc -l <"$work/rounds") points after $SECONDS s"
    read -r round gid < <(head -n "$first" "$work/rounds" | tail -n $((step * 6)) | shuf -n 1)
    timed_shell "wait for the archive" "$launcher snapshot take $volume $at"
    timed_shell "replicate" "$launcher replicate $volume --to a1 $at"
    timed_shell "retention" "$launcher retention apply $volume $at"
    restored "$volume" "$gid" "$round" --archive a$((first / step % 2))
  done
  wait "$writer"
  writer=
  echo "$(bs volume show "$volume" | jq .pointCount) points remain"
  heaps
  peaks
  [[ $(bs status | jq -c '[.servers[].pid]') == "$started" ]] || die 1 "a server was restarted: see the logs"
}
