#!/usr/bin/env bash
# Prints the path of the Temporal server (with its command line and web UI) on stdout. If there is none yet, it is built from the sources
# beside this script; where there is no Go, the pinned one is downloaded first. Messages go to stderr. Exit code 8: there is no server to be
# had. With "--installed" nothing is built.
#
#   BACKSTAY_TEMPORAL   path of a binary that this script built elsewhere
#   BACKSTAY_DIR        where the binary goes if the cache directory is not writable
#   GOPROXY             the module proxy to use, as for Go itself
set -euo pipefail

here=$(cd -- "$(dirname -- "${BASH_SOURCE[0]}")" && pwd -P)
# shellcheck source=pin.env
source "$here/pin.env"
home=${HOME:-/nonexistent}
build=$(cat "$here"/*.go "$here"/go.mod "$here"/go.sum | sha256sum | cut -c1-12)
cache=${XDG_CACHE_HOME:-$home/.cache}/backstay/temporal/$build/temporal
# Not in temporal/, which may belong to the user of the server.
in_data=${BACKSTAY_DIR:+$BACKSTAY_DIR/temporal-build/$build/temporal}
free_mib_min=3072
proxy=${GOPROXY:-https://proxy.golang.org}
proxy=${proxy%%[,|]*}

say() { printf 'backstay: %s\n' "$*" >&2; }

refuse() {
  say "$1"
  cat >&2 <<EOF
  What to do, one of these:
    set GOPROXY to a proxy of Go modules that this host can reach, and run this again
    copy the file $cache from a host that has it
    set BACKSTAY_TEMPORAL to such a copy
    use a Temporal server of your own: --temporal HOST:PORT
EOF
  exit 8
}

# With "sudo", HOME may be that of an ordinary user. What lies there would run with the rights of root.
is_ours() { [[ -x $1 && (-O $1 || $(stat -Lc %u "$1") == 0) ]]; }

is_pinned() { [[ "$("$1" --version 2>/dev/null)" == *"$server"* ]]; }

writable_parent() { mkdir -p "${1%/*}" 2>/dev/null && [[ -w ${1%/*} ]]; }

# Sets go_command to a Go that is new enough to fetch the toolchain that the module asks for.
find_go() {
  local candidate found
  for candidate in "$(type -P go || true)" /usr/local/go/bin/go /usr/lib/go-*/bin/go "$home"/sdk/go*/bin/go; do
    [[ -x $candidate ]] || continue
    found=$(cd / && GOTOOLCHAIN=local "$candidate" env GOVERSION 2>/dev/null) || continue
    if [[ ! $found =~ ^go1\.([0-9]+) ]] || ((BASH_REMATCH[1] < 21)); then continue; fi
    go_command=$candidate
    return 0
  done
  return 1
}

# Builds into directory $1, which is removed afterwards whatever happens. The module cache is Go's own, so that nothing is downloaded twice.
go_build() (
  local scratch=$1
  export GOCACHE=$scratch/cache GOTMPDIR=$scratch/tmp GOFLAGS="-trimpath -buildvcs=false -mod=readonly" CGO_ENABLED=0 GOWORK=off
  export GOGC=${GOGC:-400} GOMEMLIMIT=${GOMEMLIMIT:-1500MiB} # by default, the compiler spends much of its time collecting garbage
  export GOTOOLCHAIN=${GOTOOLCHAIN:-auto}
  unset GOOS GOARCH
  mkdir -p "$scratch/bin" "$GOTMPDIR"
  modules=$(cd / && "$go_command" env GOMODCACHE 2>/dev/null || true)
  if [[ -z $modules ]] || ! mkdir -p "$modules" 2>/dev/null || [[ ! -w $modules ]]; then
    export GOMODCACHE=$scratch/modules GOPATH=$scratch/go GOFLAGS="$GOFLAGS -modcacherw"
  fi
  cd "$here"
  touch "$scratch/packages" "$scratch/log"
  report_progress "$scratch" "$BASHPID" >/dev/null 9>&- &
  reporter=$!
  trap 'kill "$reporter" 2>/dev/null || true' EXIT
  # Listing the packages also downloads their modules. Go inherits descriptor 9: see adopt.
  "$go_command" list -deps . >"$scratch/packages" 2>"$scratch/log" &&
    "$go_command" build -v -gcflags all=-dwarf=false -ldflags "-s -w" -o "$scratch/bin/temporal" . >"$scratch/log" 2>&1 && return
  tail -n 15 "$scratch/log" >&2
  return 1
)

# report_progress DIRECTORY PID: runs until PID exits. Go logs one line for each module that it downloads or package that it compiles.
report_progress() {
  local total lines
  while sleep 10 2>&- && kill -0 "$2" 2>/dev/null; do
    total=$(wc -l <"$1/packages") lines=$(wc -l <"$1/log")
    if ((total == 0)); then
      say "building the Temporal server: $SECONDS s, $lines of about $(grep -c $'^\t' "$here/go.mod") modules downloaded"
    else
      say "building the Temporal server: $SECONDS s, $lines of $total packages compiled ($((100 * lines / total))%)"
    fi
  done
}

# Downloads the pinned Go into directory $1 and sets go_command to it. Sets `problem` where it fails.
download_go() {
  local name pinned found scratch=$1
  case $HOSTTYPE in
    x86_64) name=amd64 ;;
    aarch64) name=arm64 ;;
    *) problem="there is no Go, and none to download for $HOSTTYPE" && return 1 ;;
  esac
  pinned=sha256_$name
  name=v0.0.1-go$go_version.linux-$name
  say "there is no Go: downloading $go_version from $proxy"
  if type -P curl >/dev/null; then
    problem=$(curl -fsSL --connect-timeout 20 --retry 2 -o "$scratch/go.zip" "$proxy/golang.org/toolchain/@v/$name.zip" 2>&1) || return 1
  elif type -P wget >/dev/null; then
    problem=$(wget -nv --timeout=20 --tries=3 -O "$scratch/go.zip" "$proxy/golang.org/toolchain/@v/$name.zip" 2>&1) || return 1
  else
    problem="neither Go nor curl nor wget is installed" && return 1
  fi
  found=$(sha256sum "$scratch/go.zip" | cut -d' ' -f1)
  if [[ $found != "${!pinned}" ]]; then
    problem="$name.zip has the SHA-256 $found, but ${!pinned} is pinned"
    return 1
  fi
  if type -P unzip >/dev/null; then
    problem=$(cd "$scratch" && unzip -q go.zip 2>&1) || return 1
  else
    problem=$(cd "$scratch" && "${JAVA_HOME:+$JAVA_HOME/bin/}jar" xf go.zip 2>&1) || return 1
  fi
  rm "$scratch/go.zip"
  go_command=$scratch/golang.org/toolchain@$name/bin/go
  chmod -R u+x "${go_command%/*}" "${go_command%/bin/go}/pkg/tool" # the archive has no modes
}

# What is left of a caller that was killed: its Go held the lock and went on, so the binary may be there. The lock is ours.
adopt() {
  local left
  for left in "${1%/*}"/.build.*; do
    if [[ ! -x $1 && -x $left/bin/temporal ]] && is_pinned "$left/bin/temporal"; then mv "$left/bin/temporal" "$1"; fi
    remove "$left"
  done
}

# A private module cache is read-only.
remove() { rm -rf "$1" 2>/dev/null || { chmod -R u+w "$1" && rm -rf "$1"; }; }

install_at() {
  local target=$1 directory=${1%/*} scratch code=0 problem
  exec 9>"$directory/lock"
  chmod 600 "$directory/lock" # who can read it can hold it for ever
  if ! flock -n 9; then
    say "another process is installing the Temporal server; waiting for it"
    until flock -w 10 9; do say "still waiting for the Temporal server: $SECONDS s"; done
  fi
  if [[ -x $target ]]; then return 0; fi
  adopt "$target"
  if [[ -x $target ]]; then return 0; fi
  (($(df -m --output=avail "$directory" | tail -n 1) >= free_mib_min)) ||
    { say "not enough disk space: building the Temporal server needs $free_mib_min MiB in $directory. Free some space and try again"; exit 8; }
  scratch=$(mktemp -d "$directory/.build.XXXXXX")
  trap 'remove "$scratch"; say "interrupted. Run the command again to continue; downloaded modules are kept"; exit 130' INT
  if find_go || download_go "$scratch"; then
    say "building the Temporal server with $go_command; four minutes on two cores, only this once"
    problem="it could not be built from $here"
    go_build "$scratch" || code=$?
  else
    code=1
  fi
  if ((code == 0)); then
    if is_pinned "$scratch/bin/temporal"; then
      mv "$scratch/bin/temporal" "$target"
    else
      code=1
      problem="it is not the pinned $server: $("$scratch/bin/temporal" --version 2>&1 || true)"
    fi
  fi
  remove "$scratch"
  ((code == 0)) || refuse "the Temporal server could not be installed: $problem"
  exec 9>&-
}

if [[ -n ${BACKSTAY_TEMPORAL:-} ]]; then
  [[ -x $BACKSTAY_TEMPORAL ]] || refuse "BACKSTAY_TEMPORAL=$BACKSTAY_TEMPORAL is not an executable file"
  is_pinned "$BACKSTAY_TEMPORAL" || say "BACKSTAY_TEMPORAL=$BACKSTAY_TEMPORAL is not the pinned $server: $("$BACKSTAY_TEMPORAL" --version 2>&1 || true)"
  printf '%s\n' "$BACKSTAY_TEMPORAL"
  exit 0
fi
for binary in "$in_data" "$cache"; do
  if [[ -n $binary ]] && is_ours "$binary"; then
    printf '%s\n' "$binary"
    exit 0
  fi
done
[[ ${1:-} != --installed ]] || exit 8
if writable_parent "$cache"; then
  target=$cache
elif [[ -n $in_data ]] && writable_parent "$in_data"; then
  target=$in_data
else
  refuse "neither ${cache%/*} nor a BACKSTAY_DIR is writable, so there is no place for the Temporal server"
fi
install_at "$target"
printf '%s\n' "$target"
