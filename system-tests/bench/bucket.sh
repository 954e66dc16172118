# "backstay bench bucket": uploads and restores beside restic, on one SeaweedFS on this host. Sourced by bench.sh.

s3_port=61333

# Starts SeaweedFS with an empty bucket that has Object Lock.
start_store() {
  local bin
  "$root/scripts/install-test-tools.sh" --check none
  bin=$root/target/test-tools/conda
  [[ -x $bin/weed ]] || die 1 "SeaweedFS is missing; run scripts/install-test-tools.sh system"
  export AWS_ACCESS_KEY_ID=bench AWS_SECRET_ACCESS_KEY=bench-secret AWS_ENDPOINT_URL=http://127.0.0.1:$s3_port
  mkdir -p "$work/disks/store"
  (cd "$work/disks" && exec "$bin/weed" server -dir=store -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false \
    -master.volumeSizeLimitMB=1024 -volume.max=100 -volume.preStopSeconds=0 -s3 -s3.port=$s3_port -s3.port.grpc=61334 \
    -s3.port.iceberg=0 -s3.localSocket=s3.sock -filer.localSocket=filer.sock -master.port=61335 -master.port.grpc=61336 \
    -volume.port=61337 -volume.port.grpc=61338 -filer.port=61339 -filer.port.grpc=61340 >store.log 2>&1) &
  writer=$!
  s3="curl -sSf --aws-sigv4 aws:amz:us-east-1:s3 -u bench:bench-secret -H x-amz-content-sha256:UNSIGNED-PAYLOAD"
  until $s3 -X PUT -H x-amz-bucket-object-lock-enabled:true "$AWS_ENDPOINT_URL/bench" 2>/dev/null; do kill -0 $writer; sleep 1; done
  until $s3 -X PUT -d ready "$AWS_ENDPOINT_URL/bench/ready" 2>/dev/null; do kill -0 $writer; sleep 1; done
}

# stored FOLDER: the bytes of all objects in it; there must be fewer than a thousand.
stored() { $s3 "$AWS_ENDPOINT_URL/bench?list-type=2&prefix=$1%2F" | grep -o '<Size>[0-9]*' | awk -F '>' '{ sum += $2 } END { printf "%.0f\n", sum }'; }

# An ext4 with this host's own programs and libraries, about three quarters full.
make_system_image() {
  image=$work/system-$size
  [[ -e $image ]] && return
  say "making a system image of $size bytes, once"
  mkdir -p "$work/rsync"
  find /usr/bin /usr/share /usr/lib -xdev -type f -readable -printf '%s %p\n' | sort -k 2 |
    awk -v room=$((size * 3 / 4)) '{ used += $1 + 4096 } used < room { sub(/^[0-9]+ /, ""); print }' | rsync --files-from=- / "$work/rsync"
  PATH=$PATH:/usr/sbin:/sbin mke2fs -q -t ext4 -d "$work/rsync" "$image.new" $((size / 1024))k
  rm -rf "$work/rsync"
  mv "$image.new" "$image"
}

bucket() {
  local at="--dir $work/group" pass="--passphrase-file $work/disks/passphrase" before changed=$((size / 4096 / 100 * 4096))
  make_system_image
  start_store
  echo 'walnut orbit candle fjord' >"$work/disks/passphrase"
  cp --sparse=always "$image" "$work/source"
  BACKSTAY_HEAP=96m bs up >/dev/null
  bs volume add vol0 --kind plain --device "$work/source" >/dev/null
  bs backup full vol0 >/dev/null

  # Each round has a new bucket and a new repository; the file "rounds" counts them.
  local round="\$(wc -l <$work/rounds)" url="s3://bench/backstay\$(wc -l <$work/rounds)"
  local restic="RESTIC_PASSWORD=b restic -q --no-cache -r s3:$AWS_ENDPOINT_URL/bench/restic$round"
  local same="cmp $work/source $work/copy" fetch="$launcher bucket restore $url vol0 --to $work/copy $pass"
  contender "backstay replicate" "$launcher replicate vol0 --to b$round $at" "$fetch; $same"
  contender "restic backup" "$restic backup $work/source" "$restic dump latest $work/source | cmp $work/source"
  race "first upload of a system image" "echo >>$work/rounds; $launcher bucket add b$round $url --lock 2d $pass $at >/dev/null; $restic init"
  printf '%-40s %8d MiB\n' "stored by backstay" $(($(stored "backstay$rounds") >> 20)) "stored by restic" $(($(stored "restic$rounds") >> 20))

  names=() commands=() checks=()
  contender "backstay bucket restore" "$fetch" "$same"
  contender "restic restore --sparse" "$restic restore latest --sparse --target $work/copy; sync $work/copy$work/source" \
    "cmp $work/source $work/copy$work/source"
  contender "dd, only writing as much data" \
    "dd if=/dev/zero of=$work/copy bs=1M count=$(du -m "$work/source" | cut -f 1) oflag=direct conv=fsync" :
  race "restore to a file"

  fio --name=x --filename="$work/source" --rw=randwrite --bs=4k --refill_buffers --end_fsync=1 --size="$size" --io_size=$changed >/dev/null
  bs backup hash vol0 >/dev/null
  printf '\n%-40s %8d MiB\n' "changed in random blocks of 4 KiB" $((changed >> 20))
  settle
  before=("$(stored "backstay$rounds")" "$(io_bytes read "$(pid_of a0)")" "$(stored "restic$rounds")")
  timed "backstay replicate" replicate vol0 --to "b$rounds"
  printf '%-40s %8d MiB\n' "uploaded by it" $((($(stored "backstay$rounds") - before[0]) >> 20)) \
    "read from disk by the archive" $((($(io_bytes read "$(pid_of a0)") - before[1]) >> 20))
  timed_shell "restic backup" "$restic backup $work/source"
  printf '%-40s %8d MiB\n' "uploaded by it" $((($(stored "restic$rounds") - before[2]) >> 20))
  rm -f "$work/copy"
  took "$fetch; $same"
  peaks
}
