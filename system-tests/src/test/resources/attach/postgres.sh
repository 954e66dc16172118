#!/bin/bash
# PostgreSQL under pgbench, on ext4 and on XFS, while the storage server is killed, stopped, restarted and upgraded.
# DRIVER is "host" or "kernel". KILLS is the number of kills.
source "${0%/*}/lib.sh"
types=(ext4 xfs)
bin=$(dirname "$(readlink -f /usr/lib/postgresql/*/bin/pg_ctl)")

pg() { setpriv --reuid postgres --regid postgres --clear-groups "$bin/$1" "${@:2}"; }
start_database() {
  pg pg_ctl -D "$work/$1/data" -o "-c listen_addresses= -k $work/$1/data" -l "$work/$1/data/log" -t 600 -s start ||
    fail "$(tail "$1/data/log")"
}
has_exited() { [[ $(ps -o stat= -p "$1") != [^Z]* ]]; }
# pg_ctl returns when the PID file is gone, but the server keeps the file system busy until it exits.
stop_database() {
  local pid
  pid=$(head -n 1 "$1/data/postmaster.pid")
  pg pg_ctl -D "$work/$1/data" -t 600 -s stop
  await has_exited "$pid"
}
sql() { pg psql -h "$work/$1/data" -Atc "$2"; }
transactions() { sql "$1" "select count(*) from pgbench_history"; }

# Each transaction adds the same amount to an account, a teller, a branch and the history.
check_and_stop() {
  pg pg_amcheck -h "$work/$1/data" --install-missing --heapallindexed postgres
  [[ $(sql "$1" "select count(distinct total) from (select sum(abalance) total from pgbench_accounts union all
    select sum(tbalance) from pgbench_tellers union all select sum(bbalance) from pgbench_branches union all
    select coalesce(sum(delta), 0) from pgbench_history) totals") == 1 ]]
  stop_database "$1"
  umount "$1"
}

check_file_system() { if [[ $1 == ext4 ]]; then e2fsck -fn "$2"; else xfs_repair -n -f "$2"; fi >fsck.log 2>&1 || { cat fsck.log; false; }; }

create_databases() {
  chmod o+x "$work"
  for type in "${types[@]}"; do
    backstay volume add "$type$id" --size 1G --log-size 3G --cut-interval 2s --attach
    "mkfs.$type" -q "/dev/backstay/$type$id"
    backstay volume attach "$type$id" --mount "$type"
    install -d -o postgres -m 700 "$type/data"
    pg initdb --data-checksums -D "$work/$type/data" >/dev/null
    start_database "$type"
    pg pgbench -h "$work/$type/data" -i -s 2 -q 2>/dev/null
    stop_database "$type"
    backstay snapshot take "$type$id" -o json | jq .gid >"$type.first"
  done
}

start_load() {
  clients=()
  for type in "${types[@]}"; do
    start_database "$type"
    (until [[ -e stop ]]; do pg pgbench -h "$work/$type/data" -n -c 2 -R 100 -T 5 >>"$type.log"; done) &
    clients+=($!)
  done
}

has_more() { kill -0 "${clients[@]}" || fail "pgbench got an error"; (($(transactions "$1") > $2)); }
await_transactions() { for type in "${types[@]}"; do await has_more "$type" $(($(transactions "$type") + 20)); done; }

stop_load() {
  touch stop
  for client in "${clients[@]}"; do wait "$client"; done
  for type in "${types[@]}"; do
    [[ $(awk '/number of failed/ { failed += $5 } END { print failed }' "$type.log") == 0 ]]
    [[ $(awk '/actually processed/ { done += $6 } END { print done }' "$type.log") == $(transactions "$type") ]]
    step "$type: $(transactions "$type") transactions, none failed or lost"
    check_and_stop "$type"
    check_file_system "$type" "/dev/backstay/$type$id"
  done
}

pause_for_a_minute() {
  kill -STOP "$(storage_pid)"
  sleep 60
  kill -CONT "$(storage_pid)"
  await_transactions
}

check_restore_points() {
  mkdir point
  for type in "${types[@]}"; do
    backstay snapshot take "$type$id"
    mapfile -t gids < <(backstay point list "$type$id" -o json | jq ".[].gid | select(. > $(<"$type.first"))")
    ((${#gids[@]} >= 10))
    for tenth in {0..9}; do
      backstay restore "$type$id" --gid "${gids[tenth * ${#gids[@]} / 10]}" --to "$work/point.img"
      mount -o loop point.img point
      rm -f point/data/postmaster.pid point/data/.s.PGSQL.*
      start_database point
      check_and_stop point
      check_file_system "$type" point.img
      rm point.img
    done
  done
}

with_host_driver() {
  start_load
  for ((round = 1; round <= KILLS; round++)); do
    await_transactions
    step "kill $round"
    kill -KILL "$(storage_pid)"
  done
  await_transactions
  pause_for_a_minute
  backstay server restart s0
  await_transactions
  BACKSTAY_JAVA_OPTS="${BACKSTAY_JAVA_OPTS:-} -Dbackstay.build=next" backstay host upgrade
  grep -qa backstay.build=next "/proc/$(storage_pid)/cmdline"
  await_transactions
  stop_load
}

with_kernel_driver() {
  start_storage
  for type in "${types[@]}"; do await mountpoint -q "$type"; done
  start_load
  for ((round = 1; round <= $(<kills); round++)); do
    await_transactions
    step "kill $round"
    kill_storage KILL
    start_storage
  done
  await_transactions
  pause_for_a_minute
  kill_storage TERM
  start_storage
  await_transactions
  stop_load
  kill_storage TERM
}

all() {
  disk_size=24G start_group
  create_databases
  if [[ $DRIVER == host ]]; then with_host_driver; else
    umount "${types[@]}"
    backstay down --yes
    for type in "${types[@]}"; do drop_device "$type$id"; done
    echo "$KILLS" >kills
    guest_minutes=90 in_guest with_kernel_driver
    for type in "${types[@]}"; do backstay volume detach "$type$id"; done
    backstay up --while $$
  fi
  check_restore_points
}

main all
