# "backstay bench pool": an archive with a 4+2 pool beside one with a plain directory, on the same disk. Sourced by bench.sh.

# Directories stand in for the six disks, which a test group allows.
pool_disk() { echo "$work/disks/d$1.test-disk"; }

# Creates them, and prints their paths as --disks takes them.
pool_disks() {
  local i
  for i in 0 1 2 3 4 5; do mkdir -p "$(pool_disk $i)" && pool_disk $i; done | paste -sd ,
}

# pool_state ARCHIVE
pool_state() { bs disk status "$1" 2>/dev/null | jq -r '[.. | .state? | strings][0] | ascii_downcase'; }

# io_bytes read|write PID: the bytes that the process has exchanged with disks so far.
io_bytes() { awk -v field="$1_bytes:" '$1 == field { print $2 }' "/proc/$2/io"; }

# cpu_ticks PID: its CPU time so far, in hundredths of a second.
cpu_ticks() { awk '{ print $14 + $15 }' "/proc/$1/stat"; }

# both TITLE WORDS CHECK: races a command on both volumes. VOLUME stands for the name.
both() {
  local volume
  names=() commands=() checks=()
  for volume in plain pooled; do
    contender "$volume" "$launcher ${2//VOLUME/$volume} --dir $work/group" "${3//VOLUME/$volume}"
  done
  race "$1"
}

pool_apply() {
  local volume archive before gid
  for volume in source peer; do
    fio --name=x --filename="$work/$volume" --rw=randwrite --bs=64k --end_fsync=1 --size="$size" --io_size=$((size / 10)) >/dev/null
  done
  for volume in plain:a0 pooled:a1; do
    archive=${volume#*:} volume=${volume%:*}
    gid=$(bs backup hash "$volume" | jq "[.. | .gid? | numbers][0]")
    before=$(io_bytes write "$(pid_of "$archive")")
    timed "apply of a tenth, $volume" apply "$volume" --gid "$gid" --yes
    printf '%-40s %8d MiB\n' "written by it" $((($(io_bytes write "$(pid_of "$archive")") - before) >> 20))
  done
}

# replace_disk ARCHIVE
replace_disk() {
  bs disk fail "$1" "$(pool_disk 0)" --healthy --yes >/dev/null
  rm -rf "$(pool_disk 0)"
  mkdir "$(pool_disk 0)"
  bs disk init "$1" "$(pool_disk 0)" >/dev/null
  settle
  timed "rebuild of one disk" disk add "$1" "$(pool_disk 0)"
}

# A rebuild must read four shards and write one. dd shows how fast the disk does that.
pool_rebuild() {
  local shards=$work/disks/shards
  find "$work"/disks/d[1-4].test-disk -path '*/shards/*' -type f -size +1M >"$shards"
  replace_disk a1
  settle
  timed_shell "dd: read four shards, write one" "xargs -P 4 -I % dd if=% of=/dev/null bs=1M iflag=direct <$shards &
    grep d1.test-disk $shards | xargs cat | dd of=$work/copy bs=1M iflag=fullblock oflag=direct conv=fsync; wait \$!"
}

# The background scrub continues the pass of a cancelled "verify --full", within ten minutes. The client's volume is on the other
# archive, so stopping the pool's archive with SIGSTOP pauses only the scrub.
pool_scrub() {
  local uri run pid bytes ticks since round signal load="--rw=randwrite --bs=4k --iodepth=16 --time_based --runtime=$seconds_each"
  timed "scrub of the plain archive" verify --full --archive a0
  timed "scrub of the pool" verify --full --archive a1
  uri=$(size=$((256 << 20)) add_logged client --archive a0)
  pid=$(pid_of a1)
  bytes=$(io_bytes read "$pid")
  run=$(bs verify --full --archive a1 --detach | jq -r .workflowId)
  until (($(io_bytes read "$pid") > bytes + (16 << 20))); do sleep 0.1; done
  bs run cancel "$run" >/dev/null
  say "waiting for the background scrub"
  sleep 10
  bytes=$(io_bytes read "$pid")
  until (($(io_bytes read "$pid") > bytes + (16 << 20))); do sleep 1; done

  bytes=$(io_bytes read "$pid") ticks=$(cpu_ticks "$pid") since=$SECONDS
  sleep 30
  echo "background scrub: $((($(io_bytes read "$pid") - bytes) / (SECONDS - since) >> 10)) KiB/s," \
    "$((($(cpu_ticks "$pid") - ticks) / (SECONDS - since))) percent of a core"
  for ((round = 0; round < rounds; round++)); do
    for signal in STOP CONT CONT STOP; do
      kill -"$signal" "$pid"
      # shellcheck disable=SC2086 # a list of words
      echo "$signal $(size=256m client "$uri" $load | jq .write.iops)"
    done
    kill -CONT "$pid"
  done | awk '{ sum[$1] += $2; all[$1] = all[$1] " " int($2) }
    END { printf "NBD writes/s alone:%s\nbeside the scrub:%s\nratio: %.3f\n", all["STOP"], all["CONT"], sum["CONT"] / sum["STOP"] }'
}

pool() {
  local i restore="restore VOLUME --to $work/copy" same="cmp $work/source $work/copy"
  export BACKSTAY_HEAP=96m
  make_image
  cp "$image" "$work/source"
  cp "$image" "$work/peer"
  bs up --test --archives 2 --disks "a1=$(pool_disks)" >/dev/null
  bs volume add plain --kind plain --device "$work/source" --archive a0 >/dev/null
  bs volume add pooled --kind plain --device "$work/peer" --archive a1 >/dev/null
  both "full backup of $size bytes" "backup full VOLUME" "$launcher $restore --dir $work/group; $same"
  both "restore" "$restore" "$same"
  for i in 1 2; do mv "$(pool_disk $i)" "$(pool_disk $i).away"; done
  until [[ $(pool_state a1) == restore[-_]only ]]; do sleep 1; done
  both "restore with two disks missing" "$restore" "$same"
  for i in 1 2; do mv "$(pool_disk $i).away" "$(pool_disk $i)"; done
  until [[ $(pool_state a1) == healthy ]]; do sleep 1; done
  echo
  pool_rebuild
  pool_apply
  heaps
  peaks
  pool_scrub
}
