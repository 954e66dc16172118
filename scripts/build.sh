# Sourced by the launcher: everything that calls Maven.

load train
build_log=$app_root/build.log
# Exists while Maven runs. If it is still there afterwards, Maven may have left truncated files that look up to date.
incomplete=$app_root/incomplete
free_mib_min=1024

# --- commands ------------------------------------------------------------------------------------------------------

run_build() {
  case $* in
    "")
      if built && ! stale && [[ -w $app_root ]]; then train_all "$(readlink -f -- "$app_root/current")"; fi
      build_if_outdated
      ;;
    "--publish-only "*) publish "$2" ;; # Maven calls this before the integration tests, with its start time
    *) die 2 "usage: ./backstay build" ;;
  esac
}

# The arguments of these three go to Maven, and its exit code is the result.
run_test() {
  local started
  lock
  started=$(date +@%s.%N)
  maven verify "$@"
  # Maven can require a match in every module or in none, but not in at least one.
  [[ $* != *-D@(it.test|groups)=* || -n $(find "$root"/{*,role-servers/*}/target -name 'TEST-*.xml' -newermt "$started" -print -quit) ]] ||
    die 1 "no test matches: $*"
}
run_lint() { lock; maven -Plint test-compile "$@"; }
run_format() { lock; maven -q -Plint spotless:apply "$@"; }

# The simulators are test code, because they open the JDK's internals.
run_simulate() { run_from role-servers/simulation io.backstay.sim.Simulate "$@"; }

# run_from MODULE MAIN ARGUMENT...: becomes a program from the tests of a module.
run_from() {
  local module=$1 main=$2 target=$root/$1/target started
  shift 2
  if [[ ! -e $target/run.classpath ||
    -n $(find "$root"/pom.xml "$root"/{*,role-servers/*}/pom.xml "$root"/{*,role-servers/*}/src -newer "$target/run.stamp" -print -quit 2>&1) ]]; then
    lock
    started=$(date +@%s.%N)
    compile -Psystem -pl "$module" dependency:build-classpath -Dmdep.outputFile=target/run.classpath
    touch -d "$started" "$target/run.stamp"
    unlock
  fi
  exec "$java_home/bin/java" -XX:+UseSerialGC -Xmx1g "${java_flags[@]}" --add-opens=java.base/java.lang=ALL-UNNAMED \
    -Dbackstay.launcher="$launcher" -Dbackstay.home="$java_home" \
    -cp "$target/test-classes:$target/classes:$(<"$target/run.classpath")" "$main" "$@"
}

# --- building Backstay ---------------------------------------------------------------------------------------------

build_if_outdated() {
  local started
  if built && [[ ! -w $app_root ]]; then
    say "the sources have changed, but you cannot write to $root; running the existing build"
    return
  fi
  lock
  if ! built || stale; then
    built || say "the first run downloads Java libraries (170 MB) and builds Backstay; this takes about 2 minutes on two cores"
    started=$(date +@%s.%N)
    compile -pl cli -Dbackstay.skipTestCompile=true
    publish "$started"
    say "built in $SECONDS s"
  fi
  unlock
}

# Packages modules without testing them. Maven's output is shown only if it fails.
compile() {
  local code=0 reporter
  say "building (log: $build_log)"
  report_progress >/dev/null 9>&- &
  reporter=$!
  maven -DskipTests -am package "$@" >"$build_log" || code=$?
  kill "$reporter" 2>/dev/null || true
  ((code != 0)) || return 0
  grep -E '^\[(ERROR|FATAL)\] +[^ ]' "$build_log" | head -n 8 | cut -c 1-300 >&2 || true
  die 1 "the build failed; the whole log is $build_log"
}

report_progress() {
  local module
  while sleep 10 2>&- && kill -0 $$ 2>/dev/null; do
    module=$(sed -nE 's|.* Building .*\[([0-9]+)/([0-9]+)\]$|, module \1 of \2|p' "$build_log" | tail -n 1)
    say "still building: $SECONDS s$module"
  done
}

# publish TIME: makes cli/target/app the current build, as of the sources at TIME. Each build has its own directory, so running
# servers keep their jars.
publish() {
  local checksum id fresh
  checksum=$(cat "$root"/cli/target/app/backstay*.jar | sha256sum | cut -c1-8) # the jars are reproducible
  if ! built || [[ $(<"$app_root/current/build") != "$checksum" ]]; then
    printf -v id '%(%Y%m%d-%H%M%S)T-%d' -1 $$
    fresh=$app_root/.$id
    rm -rf "$app_root"/.[0-9]* "$app_root"/.current.* # left by interrupted builds
    require_space "$root"
    mkdir -p "$fresh"
    cp -pr "$root"/cli/target/app/. "$fresh/"
    "$java_home/bin/java" -XX:TieredStopAtLevel=1 "$root/scripts/UnsignJars.java" "$fresh"/bc*.jar >&2
    echo "$checksum" >"$fresh/build"
    touch -d "$1" "$fresh/stamp"
    mv "$fresh" "$app_root/$id"
    ln -sfn "$id" "$app_root/.current.$$"
    mv -T "$app_root/.current.$$" "$app_root/current"
    remove_old_builds "$id"
    [[ -n ${BACKSTAY_NO_TRAINING:-} ]] || say "preparing caches for a fast start"
  fi
  touch -d "$1" "$app_root/current/stamp"
  train_all "$(readlink -f -- "$app_root/current")"
}

# Removes the builds that neither are current nor named on any process's command line.
remove_old_builds() {
  local dir used
  used=$(cat /proc/[0-9]*/cmdline 2>/dev/null | tr '\0' '\n' || true)
  for dir in "$app_root"/[0-9]*; do
    [[ ${dir##*/} == "$1" || $used == *"$dir/"* ]] || rm -rf "$dir"
  done
}

# --- Maven ---------------------------------------------------------------------------------------------------------

# Runs the Maven wrapper on the JDK that the launcher found, and returns its exit code. The caller holds the lock.
maven() {
  local m2=${HOME:-/nonexistent}/.m2 options=() code=0
  [[ -x $java_home/bin/javac ]] || die 1 "building needs javac, which $java_home lacks; set BACKSTAY_JAVA_HOME to a JDK"
  mkdir -p "$m2" 2>/dev/null && [[ -w $m2 && -O $m2 ]] || m2=$app_root/m2 # with sudo, HOME may be another user's
  # Maven ignores HOME and uses the account's home directory, which may not exist.
  [[ $m2 -ef $(getent passwd "$EUID" | cut -d: -f6)/.m2 ]] || options=("-Dmaven.repo.local=$m2/repository")
  if [[ -e $incomplete ]]; then
    say "the previous build did not finish; compiling everything again"
    rm -rf "$root"/{*,role-servers/*}/target
  fi
  require_space "$root" "$m2"
  touch "$incomplete"
  JAVA_HOME=$java_home MAVEN_USER_HOME=$m2 \
    MAVEN_OPTS="--sun-misc-unsafe-memory-access=allow --enable-native-access=ALL-UNNAMED ${MAVEN_OPTS:-}" \
    "$root/mvnw" -B -T 2 -f "$root/pom.xml" "${options[@]}" "$@" &
  wait $! || code=$? # unlike a foreground command, this lets the trap run at once
  if ((code != 0)); then
    require_space "$root" "$m2"
    # Maven records each failed download in a .lastUpdated file.
    if ! compgen -G "$m2/wrapper/dists/*/*/bin/mvn" >/dev/null ||
      [[ -n $(find "$m2" -name '*.lastUpdated' -newer "$incomplete" -print -quit) ]]; then
      say "a download from Maven Central failed. Check the network and any proxy in $m2/settings.xml, then run the command again"
    fi
  fi
  ((code > 128)) || rm "$incomplete"
  return "$code"
}

# require_space DIRECTORY...: the directories need not exist yet.
require_space() {
  local directory free
  for directory; do
    until [[ -e $directory ]]; do directory=$(dirname -- "$directory"); done
    free=$(df -m --output=avail -- "$directory" | tail -n 1)
    ((free >= free_mib_min)) ||
      die 1 "not enough disk space: $directory has $((free)) MiB free, and the build needs $free_mib_min. Free some space and try again"
  done
}

# Locks this tree on descriptor 9. Maven inherits the lock, so it is held even if the launcher is killed.
lock() {
  [[ -e $app_root/lock ]] || require_space "$root"
  mkdir -p "$app_root" 2>/dev/null && [[ -w $app_root ]] || die 1 "you cannot write to $root; run '$launcher build' as its owner"
  trap interrupted INT TERM
  exec 9>"$app_root/lock"
  chmod 600 "$app_root/lock" # anybody who can read it could hold it for ever
  if ! flock -n 9; then
    say "another backstay is building or testing here; waiting for it"
    until flock -w 10 9; do say "still waiting: $SECONDS s"; done
  fi
}

unlock() {
  exec 9>&-
  trap - INT TERM
}

interrupted() {
  local pid
  for pid in $(jobs -p); do kill "$pid" 2>/dev/null || true; done
  die 130 "interrupted. Run the command again to continue; finished downloads are kept"
}
