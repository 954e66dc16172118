# Sourced by the launcher: makes the ahead-of-time (AOT) caches that let the JVM start Backstay faster.

# Makes the caches of build $1 that are missing, or whose training failed.
train_all() {
  find "$1" -maxdepth 1 -name '*.aot' -empty -delete
  train "$1" servers &
  train "$1" commands || true
  wait $! || true
}

# Makes the AOT cache of kind $2 of build $1 by a training run, unless another process is at it; published by rename. A failure only
# costs speed.
train() {
  local cache
  name_cache "$1" "$2"
  [[ ! -e $cache && -z ${BACKSTAY_NO_TRAINING:-} ]] || return 0
  mkdir -p "${cache%/*}" 2>/dev/null && [[ -w ${cache%/*} ]] || return 1
  (
    chmod 600 "$cache.lock"
    flock -n 8 && [[ ! -e $cache ]] || exit 0
    fresh=$cache.$$
    rm -f "$cache".[0-9]* # of trainings that were killed; the lock is ours
    # Method profiles are not recorded: with them, each server would spend seconds compiling before it answers.
    timeout --foreground -k 20 180 "$java_home/bin/java" "${java_flags[@]}" "${cli_flags[@]}" \
      -XX:-AOTRecordTraining -XX:AOTCacheOutput="$fresh" \
      -Dbackstay.training="$2" -jar "$1/backstay.jar" --help >/dev/null 2>&1 </dev/null 8>&- 9>&- &&
      [[ -s $fresh ]] && mv "$fresh" "$cache" && exit
    code=$?
    rm -f "$fresh"*
    # An empty cache keeps every later command from trying again. An interrupted training is repeated.
    ((code <= 128)) || exit 0
    : >"$cache"
    say "the training run for $2 failed (exit code $code); they will start more slowly until the next build"
  ) 8>"$cache.lock"
}
