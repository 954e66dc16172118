#!/bin/bash
# QEMU over TLS, with the options that "volume show" prints: it resumes after a restart, but never on other content.
source "${0%/*}/lib.sh"
volume=far$id

qemu_io() { echo "$1" >&5; }
has_replied() { (($(grep -c "$1" replies || true) >= $2)); }

all() {
  start_group
  local port options
  port=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
  backstay server set s0 --nbd-listen "127.0.0.1:$port"
  backstay volume add "$volume" --size 16M
  backstay backup full "$volume"
  backstay snapshot take "$volume" --label empty
  backstay volume certificate "$volume" --name guest --to certificates
  options=$(backstay volume show "$volume" | grep -o 'driver=nbd,.*')
  mkfifo requests
  stdbuf -oL qemu-io --object tls-creds-x509,id=tls,dir=certificates,endpoint=client \
    --image-opts "$options,host=127.0.0.1,port=$port,tls-creds=tls" <requests >replies 2>&1 &
  local client=$!
  exec 5>requests
  qemu_io "write -P 1 0 4k"
  await has_replied wrote 1
  kill -KILL "$(storage_pid)"
  qemu_io "write -P 2 4k 4k"
  await has_replied wrote 2

  backstay volume stop "$volume" --yes
  backstay restore "$volume" --in-place --label empty --yes
  qemu_io "write -P 3 8k 4k"
  await grep -q "was refused: the content of $volume was replaced" "$BACKSTAY_DIR/logs/s0.log"
  kill -KILL $client
  nbdcopy "$(backstay volume show "$volume" -o json | jq -r .volume.nbdUri)" now.img
  cmp -n 16M now.img /dev/zero
}

main all
