# "backstay bench fleet": the space that daily backups of similar guests take, beside restic. Sourced by bench.sh.
# fleet.py generates the guests and their changes.

fleet() {
  local guest day image hashes=()
  ((EUID == 0)) || die 1 "this benchmark mounts file systems, so it needs root"
  ((guests > 0 && days >= 0 && scale > 0)) || die 2 "--guests and --scale must be at least 1, and --days at least 0"
  type -P python3 curl jq >/dev/null || die 1 "this benchmark needs python3, curl and jq"
  bs up >/dev/null
  fleet_restic init >/dev/null
  restic version
  coproc generator {
    exec python3 "$root/system-tests/bench/fleet.py" "$work/source" --guests "$guests" --days "$days" --scale "$scale" ${independent:+--independent}
  }
  writer=$!
  for ((guest = 0; guest < guests; guest++)); do
    for ((day = 0; day <= days; day++)); do
      read -r image <&"${generator[0]}" || die 1 "the generator of the guests failed"
      say "guest $((guest + 1)) of $guests, day $day of $days"
      back_up_guest "guest$guest" "$image" "$day"
      if ((guest == 0 && day == 0)); then print_disk_usage "the first image"; fi
      if ((day == days)); then hashes+=("$(sha256sum <"$image")"); fi # Unmounting will change the image.
      echo >&"${generator[1]}"
    done
  done
  wait "$writer"
  writer=
  print_disk_usage "$guests ${independent:-cloned} guests after $days days"
  for guest in "${!hashes[@]}"; do check_guest "guest$guest" "${hashes[guest]}"; done
  echo "the newest backups of every guest equal their source"
}

fleet_restic() { RESTIC_PASSWORD=b restic -q --no-cache -r "$work/restic" "$@"; }

# back_up_guest VOLUME IMAGE DAY: only space is measured, so both programs run at once.
back_up_guest() {
  fleet_restic backup --force "$2" &
  if (($3 == 0)); then
    took "$launcher volume add $1 --kind plain --device $2 --dir $work/group; $launcher backup full $1 --dir $work/group"
  else
    took "$launcher backup hash $1 --dir $work/group"
  fi
  wait $!
}

# Returns once the archive's images have their final size. The archive refreshes its metrics every few seconds.
wait_for_compaction() {
  local address
  address=$(jq -r .metricsListen "$work/group/configs/a0.json")
  while sleep 10; do
    curl -fsS "http://$address/metrics" >"$work/metrics" || die 1 "cannot read the archive's metrics"
    grep -q '^backstay_volume_uncompacted_bytes.* [1-9]' "$work/metrics" || break
  done
}

# print_disk_usage TITLE: du counts a file with several hard links once.
print_disk_usage() {
  local name
  local -A stores=([backstay]=$work/group/servers/a0/archive [restic]=$work/restic)
  wait_for_compaction
  printf '\n%-40s %8s %8s\n' "$1" MiB inodes
  for name in backstay restic; do
    printf '%-40s %8d %8d\n' "$name" "$(du -sm "${stores[$name]}" | cut -f 1)" "$(du -s --inodes "${stores[$name]}" | cut -f 1)"
  done
}

# check_guest VOLUME HASH: both programs must restore the image of the last day.
check_guest() {
  local image=$work/source/$1.img
  took "$launcher restore $1 --to $work/copy --dir $work/group"
  [[ $(sha256sum <"$work/copy") == "$2" ]] || die 1 "backstay restored $1 with wrong data, so its figures mean nothing"
  rm "$work/copy"
  [[ $(fleet_restic dump --path "$image" latest "$image" | sha256sum) == "$2" ]] ||
    die 1 "restic restored $1 with wrong data, so its figures mean nothing"
}
