# Sourced by ./backstay: the tests of all modules, their tools, and one honest closing line.

readonly tools_file=$root/deployment/test-tools.txt
readonly reason_lines=15
readonly slowest_shown=15
readonly shares=12 # as in io.backstay.twin.Selection

# Sets missing_tools and missing_packages from test-tools.txt.
find_missing_tools() {
  local tool package
  missing_tools=() missing_packages=()
  while read -r tool package; do
    [[ -z $tool || $tool == \#* ]] && continue
    PATH=$PATH:/usr/sbin:/sbin type -P "$tool" >/dev/null && continue
    [[ $tool == /* && -e $tool ]] && continue
    [[ $tool == lib*.so.* && $(/sbin/ldconfig -p 2>/dev/null) == *"$tool "* ]] && continue
    missing_tools+=("$tool")
    [[ " ${missing_packages[*]-} " == *" $package "* ]] || missing_packages+=("$package")
  done <"$tools_file"
}

require_tools() {
  find_missing_tools
  if ((${#missing_tools[@]})) && root_on_debian; then
    say "installing the tools that tests use: ${missing_packages[*]}"
    apt_install "${missing_packages[@]}" >/dev/null 2>&1 ||
      { apt-get update -q >/dev/null 2>&1 && apt_install "${missing_packages[@]}" >/dev/null 2>&1; } ||
      say "apt-get could not install all of them"
    find_missing_tools
  fi
  if ((${#missing_tools[@]})); then
    say "!!! MISSING TOOLS: ${missing_tools[*]} (Debian packages: ${missing_packages[*]}); the tests that need them are SKIPPED"
  fi
}

require_temporal() {
  local binary
  if binary=$("$root/deployment/temporal/install.sh"); then
    export BACKSTAY_TEMPORAL=$binary
  else
    say "!!! NO TEMPORAL SERVER (see above); the tests that need it are SKIPPED"
  fi
}

require_object_stores() {
  local directory
  if directory=$("$root/deployment/object-stores.sh"); then
    export BACKSTAY_OBJECT_STORES=$directory
  else
    say "!!! NO OBJECT STORES (see above); the tests against SeaweedFS and Garage are SKIPPED"
  fi
}

# Prints the reports that are newer than file $1.
reports_since() {
  find "$root" -maxdepth 4 -path '*/target/surefire-reports/TEST-*.xml' -newer "$1" -exec cat {} + 2>/dev/null
}

# Prints "PASSED FAILED SKIPPED" summed over the reports newer than file $1.
count_results() {
  reports_since "$1" | awk '
    function number(name) { return match($0, " " name "=\"[0-9]+\"") ? substr($0, RSTART + length(name) + 3, RLENGTH - length(name) - 4) + 0 : 0 }
    /<testsuite / { head = 1 }
    head { tests += number("tests"); bad += number("errors") + number("failures"); skipped += number("skipped") }
    head && />/ { head = 0 }
    END { print tests - bad - skipped, bad + 0, skipped + 0 }'
}

# Prints the test classes that took longest, from the reports newer than file $1.
show_slowest() {
  echo "the slowest test classes (several run at a time):"
  reports_since "$1" | sed -nE 's/.*<testsuite .* name="io\.backstay\.([^"]+)" time="([0-9]+)[^"]*".*/\2 \1/p' | sort -rn |
    awk -v shown="$slowest_shown" 'NR <= shown { printf "%6d s  %s\n", $1, $2 }'
}

# Only tests that need no servers of their own, without a build of the application and without the style checks. Only changed files are
# compiled: Maven would compile all modules that depend on them, too.
run_quick_tests() {
  local log=$app_root/test.log
  mkdir -p "$app_root"
  java_major "$java_home"
  prepare_maven
  lock
  say "running the quick tests (log: $log)"
  run_maven "$log" -Derrorprone.checks=-XepDisableAllChecks -Dmaven.compiler.useIncrementalCompilation=false \
    -DexcludedGroups=slow -pl cli -am test
}

# Prints the beginning of what each failed test says, so that the reason is known where only this output is kept.
show_failures() {
  grep -E -A "$reason_lines" 'Time elapsed: .* <<< (FAILURE|ERROR)!$' "$1" | cut -c 1-400 >&2
}

# Runs Maven with $2 and so on, shows what matters and prints the closing line. Its log is $1.
run_maven() {
  local log=$1 code=0 start passed failed skipped
  shift
  start=$(mktemp)
  # A failed test does not keep the other modules from being tested; the reports decide about the exit code.
  set +e
  "${mvn[@]}" -Dspotless.check.skip=true -Dmaven.test.failure.ignore=true "$@" 2>&1 | tee "$log" |
    grep --line-buffered -E '^\[(INFO|WARNING|ERROR)\] (Tests run:|Building Backstay |BUILD )|^\[ERROR\] ( |Failed|Tests|/)|SEED|seed=' >&2
  [[ ${PIPESTATUS[0]} == 0 ]] || code=1
  set -e
  read -r passed failed skipped < <(count_results "$start")
  show_slowest "$start" >&2 || true
  rm -f "$start"
  ((passed + failed > 0)) || code=1
  ! grep -qE 'There was a timeout|forked VM terminated|Crashed tests' "$log" || code=1
  exec 9>&-
  ((failed == 0)) || show_failures "$log"
  ((code == 0)) || say "the build did not end well: see above and $log"
  printf 'tests took %d min %d s\n%d passed, %d failed, %d skipped\n' \
    $((SECONDS / 60)) $((SECONDS % 60)) "$passed" "$failed" "$skipped"
  ((code == 0 && failed == 0))
}

check_format() {
  say "checking the format"
  "${mvn[@]}" -q spotless:check >"$1" 2>&1 && return
  say "!!! some files are not formatted (mvn spotless:apply fixes them):"
  grep -hoE 'src/[^ ]+\.java' "$1" | sort -u >&2 || tail -n 20 "$1" >&2
  return 1
}

# Prints the number of the share that the commit's hash chooses, or 1 outside of a git repository.
share_of_commit() {
  local commit
  commit=$(git -c safe.directory="$root" -C "$root" rev-parse HEAD 2>/dev/null) || {
    say "git knows no commit of $root, so the first share runs"
    commit=0
  }
  echo $((16#${commit:0:8} % shares + 1))
}

run_tests() {
  local tests=all long=false timeout=20m what log=$app_root/test.log code=0 again="./backstay test${*:+ $*}"
  case $#:${1:-} in
    0:) tests=fixed what="the fixed set of tests" ;;
    1:--quick) run_quick_tests || exit 1; return ;;
    1:--all) what="all tests" ;;
    1:--long) long=true timeout=24h what="all tests and the long campaigns" ;;
    [12]:--share)
      tests=${2-$(share_of_commit)}
      if [[ ! $tests =~ ^[1-9][0-9]?$ ]] || ((tests > shares)); then die 2 "--share takes a number from 1 to $shares, not '$tests'"; fi
      what="share $tests of the tests outside the fixed set" again="./backstay test --share $tests" log=$app_root/test-share.log
      ;;
    *) die 2 "usage: backstay test [--quick | --all | --share [1..$shares] | --long]   (one test: mvn -pl MODULE -am test -Dtest=NAME)" ;;
  esac
  require_app ""
  require_tools
  require_temporal
  require_object_stores
  java_major "$java_home"
  prepare_maven
  export BACKSTAY_NO_BUILD=1 # tests that start ./backstay run what is built now
  # Servers that live for a minute would spend half of it on compiling what they need once.
  export BACKSTAY_JAVA_OPTS="${BACKSTAY_JAVA_OPTS--XX:TieredStopAtLevel=1 -XX:CompileThresholdScaling=4}"
  lock
  [[ ${1:-} == --share ]] || check_format "$log" || code=1
  say "running $what (log: $log); to run the same again: $again"
  # backstay.launcher: servers of a test start from what was built above, with its caches, and not from class files.
  run_maven "$log" -Dbackstay.tests="$tests" -Dbackstay.long=$long -Dbackstay.test.timeout=$timeout \
    -Dbackstay.launcher="$launcher" -Dbackstay.home="$java_home" verify || code=1
  ((code == 0)) || die 1 "failed; to run the same tests again: $again"
}
