# Sourced by ./backstay on a host without a JDK: downloads a pinned one into the user's cache. Needs no root.

# The OpenJDK build of conda-forge. Its package is an uncompressed zip file around a tar.zst; the pin includes where that is, so no
# unzip is needed.
readonly jdk_url=https://conda.anaconda.org/conda-forge/linux-64/openjdk-25.0.2-h1602c4f_26.conda
readonly jdk_sha256=703aa71462f1b7b8804e1ba6f2663073c47808c693e8a912eb0ce3191ebe90fb
readonly jdk_tar_offset=181 jdk_tar_bytes=122529458

# fetch URL SHA256 UNPACK TARGET: downloads a file, checks it, and calls UNPACK FILE DIRECTORY. TARGET appears complete or not at all.
fetch() (
  local url=$1 pinned=$2 unpack=$3 target=$4 found
  scratch=$(mkdir -p "$tools" && mktemp -d "$tools/.download.XXXXXX") || exit 1
  trap 'rm -rf "$scratch"' EXIT
  say "downloading $url"
  if type -P curl >/dev/null; then
    curl -fsSL --connect-timeout 20 --retry 2 -o "$scratch/file" "$url" || exit 1
  elif type -P wget >/dev/null; then
    wget -nv --timeout=20 --tries=3 -O "$scratch/file" "$url" || exit 1
  else
    die 1 "downloading needs curl or wget. Debian/Ubuntu: sudo apt install curl ca-certificates"
  fi
  found=$(sha256sum "$scratch/file" | cut -d' ' -f1)
  [[ $found == "$pinned" ]] || die 1 "${url##*/} has the SHA-256 $found, but $pinned is pinned"
  mkdir "$scratch/unpacked" && "$unpack" "$scratch/file" "$scratch/unpacked" || exit 1
  mv -T "$scratch/unpacked" "$target" 2>/dev/null || [[ -d $target ]] # another launcher may have been faster
)

# A minimal Debian has no zstd, but apt can decompress it.
unzstd_file() {
  if type -P zstd >/dev/null; then
    zstd -dc "$1"
  elif [[ -x /usr/lib/apt/apt-helper ]]; then
    /usr/lib/apt/apt-helper cat-file "$1"
  else
    die 1 "unpacking the JDK needs zstd; install the package of that name"
  fi
}

unpack_jdk() {
  local certificate
  head -c $((jdk_tar_offset + jdk_tar_bytes)) "$1" | tail -c +$((jdk_tar_offset + 1)) >"$1.tar.zst" &&
    unzstd_file "$1.tar.zst" | tar -x --no-same-owner -C "$2" --strip-components=2 lib/jvm &&
    "$2/bin/java" -version 2>/dev/null || return 1
  # Like a distribution's JDK, trust the authorities that the administrator added: Maven may be behind a TLS proxy.
  cp "$2"/lib/security/cacerts{,.original} || return 1
  for certificate in /usr/local/share/ca-certificates/*.crt /etc/pki/ca-trust/source/anchors/*; do
    [[ -r $certificate ]] || continue
    "$2/bin/keytool" -importcert -cacerts -storepass changeit -noprompt -alias "$certificate" -file "$certificate" &>/dev/null || true
  done
}

fetch_jdk() { [[ $HOSTTYPE == x86_64 ]] && fetch "$jdk_url" "$jdk_sha256" unpack_jdk "$tools/jdk-$jdk_wanted"; }

install_jdk() {
  load build
  trap interrupted INT TERM
  require_space "$tools"
  say "no JDK $jdk_wanted was found; installing one (120 MB to download) in $tools"
  fetch_jdk && find_jdk && return 0
  cat >&2 <<EOF
backstay: a JDK $jdk_wanted or newer is missing, and none could be downloaded. Check the network and try again, or install one yourself.
  Looked at: BACKSTAY_JAVA_HOME, JAVA_HOME (${JAVA_HOME:-not set}), java on PATH, /usr/lib/jvm, ~/.sdkman, /opt, ~/.jdks
  Get one:   Debian/Ubuntu with the Adoptium repository:  apt install temurin-25-jdk
             (how to add it: https://adoptium.net/installation/linux/)
             Debian 14, Ubuntu 26.04 or newer:            apt install openjdk-25-jdk-headless
             SDKMAN, as an ordinary user:                 sdk install java 25-tem
  It need not become the default java: this launcher finds it, or set BACKSTAY_JAVA_HOME.
EOF
  exit 1
}
