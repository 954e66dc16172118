#!/usr/bin/env bash
# Usage: scripts/install-test-tools.sh [--check] integration | ci | system
#
# Installs what the tests of a Maven profile need: the Debian packages of test-tools.txt (as root), the Temporal server, and,
# for ci and system, two S3 servers and actionlint from conda-forge (with micromamba). "./backstay test" needs none of these.
#
# With --check, it installs nothing, and fails if something is missing. Either way, it links the programs that are not on the PATH
# into target/test-tools, where the tests look for them.
set -euo pipefail

root=$(cd -- "$(dirname -- "${BASH_SOURCE[0]}")/.." && pwd -P)
# SeaweedFS enforces object locks. Garage accepts them and ignores them.
conda_packages=(seaweedfs=4.18 garage=2.2.0 actionlint)
conda=${XDG_CACHE_HOME:-${HOME:-/nonexistent}/.cache}/backstay/conda/$(cksum <<<"${conda_packages[*]}" | cut -d' ' -f1)
links=$root/target/test-tools
declare -A rank=([none]=0 [integration]=1 [ci]=2 [system]=3)

say() { printf 'backstay: %s\n' "$*" >&2; }
die() { say "$@"; exit 1; }
usage() { sed -n '2,8s/^# \?//p' "$0"; }
# True if the requested profile needs the tools of profile $1.
includes() { ((rank[$profile] >= rank[$1])); }

missing_packages() {
  local level tool package
  grep -v '^#' "$root/scripts/test-tools.txt" | while read -r level tool package; do
    includes "$level" || continue
    case $tool in
      /*) [[ -e $tool ]] ;;
      lib*.so.*) [[ $(/sbin/ldconfig -p) == *"$tool "* ]] ;;
      *) PATH=$PATH:/usr/sbin:/sbin type -P "$tool" >/dev/null ;;
    esac || echo "$package"
  done | sort -u
}

has_conda_programs() { [[ -x $conda/bin/weed && -x $conda/bin/garage && -x $conda/bin/actionlint ]]; }

# The libguestfs appliance gets only files that belong to a Debian package. If a newer GCC has replaced libstdc++, the
# appliance cannot boot until that library is added to its list.
add_libstdcxx_to_appliance() {
  local library list
  library=$(realpath "/usr/lib/$(uname -m)-linux-gnu/libstdc++.so.6")
  if dpkg-query --search "$library" &>/dev/null; then return; fi
  list=$(guestfish get-path)/supermin.d/hostfiles-libstdc++
  if grep -qsxF "$library" "$list"; then return; fi
  ((EUID == 0)) || die "add the line $library to $list as root, then run this script again"
  say "adding $library to the libguestfs appliance, in $list"
  echo "$library" >"$list"
}

install_tools() {
  local packages
  mapfile -t packages < <(missing_packages)
  if ((${#packages[@]})); then
    ((EUID == 0)) || die "install these packages, then run this script again: sudo apt install --no-install-recommends ${packages[*]}"
    say "installing ${packages[*]}"
    apt-get update -qq
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${packages[@]}" >/dev/null
  fi
  if includes system; then add_libstdcxx_to_appliance; fi
  if includes ci && ! has_conda_programs; then
    type -P micromamba >/dev/null || die "installing ${conda_packages[*]} needs micromamba: see https://mamba.readthedocs.io"
    say "installing ${conda_packages[*]} from conda-forge"
    rm -rf "$conda"
    micromamba create -y -q -p "$conda" --override-channels -c conda-forge "${conda_packages[@]}"
  fi
  "$root/deployment/temporal/install.sh" >/dev/null
}

check_and_link() {
  local missing temporal
  mapfile -t missing < <(missing_packages)
  mkdir -p "$links"
  if temporal=$("$root/deployment/temporal/install.sh" --installed 2>/dev/null); then
    # A symbolic link would not resolve on the test hosts, which see only this tree.
    cmp -s "$temporal" "$links/temporal" || ln -Lf "$temporal" "$links/temporal" 2>/dev/null ||
      cp --remove-destination "$temporal" "$links/temporal"
  else
    rm -f "$links/temporal"
    if includes integration; then missing+=(temporal); fi
  fi
  ln -sfn "$conda/bin" "$links/conda"
  if includes ci && ! has_conda_programs; then missing+=("${conda_packages[@]}"); fi
  ((${#missing[@]} == 0)) || die "the $profile tests need: ${missing[*]}. To install them: scripts/install-test-tools.sh $profile"
}

profile=${*: -1}
case $* in
  integration | ci | system) install_tools ;;
  "--check none" | "--check integration") ;;
  "--check ci" | "--check system") ((EUID == 0)) || die "the $profile tests mount disks and start hosts, so they must run as root" ;;
  -h | --help) usage; exit ;;
  *) usage >&2; exit 2 ;;
esac
check_and_link
