# "backstay package [deb] [tar]": packages that need no Java on the host, with checksums and an SBOM. Sourced by the launcher.

# What jdeps finds in the libraries, and what they load by name.
readonly java_modules=java.base,java.desktop,java.naming,java.sql,jdk.httpserver,jdk.jfr,jdk.management,jdk.net,jdk.unsupported,jdk.zipfs

# Prints the path of each package.
run_package() {
  local formats=("$@") format version work stage id=${app##*/} packages=() sbom
  if (($# == 0)); then
    if type -P dpkg-deb >/dev/null; then formats=(deb); else say "dpkg-deb is not installed, so only the tarball is built"; fi
    formats+=(tar)
  fi
  for format in "${formats[@]}"; do
    [[ $format == deb || $format == tar ]] || die 2 "usage: ./backstay package [deb] [tar]"
  done
  # A later build is a later version, and a release is later than all of them.
  version=$(sed -n '0,/<version>/s/.*<version>\(.*\)<\/version>.*/\1/p' "$root/pom.xml")
  version=${version/-SNAPSHOT/\~${id%-*}}
  version=${version//-/.}
  umask 022
  mkdir -p "$root/target"
  work=$(mktemp -d "$root/target/package.XXXXXX")
  # shellcheck disable=SC2064 # the name is local
  trap "rm -rf '$work'" EXIT
  stage=$work/backstay-$version
  sbom=backstay-$version.cdx.json

  say "packaging version $version"
  stage_program "$stage/usr/lib/backstay"
  print_sbom >"$work/$sbom"
  stage_documentation "$stage/usr/share"
  install -D -m 644 -t "$stage/lib/systemd/system" "$root"/deployment/debian/*.service
  chmod -R u+w,go+rX,go-w "$stage"
  for format in "${formats[@]}"; do "build_$format"; done

  # The manual installs target/backstay_*.deb, so only one version may be there.
  rm -f "$root"/target/backstay{_*.deb,-*.tar.gz,-*.cdx.json}
  (cd "$work" && sha256sum "${packages[@]}" "$sbom" >SHA256SUMS && mv "${packages[@]}" "$sbom" SHA256SUMS "$root/target/")
  printf '%s\n' "${packages[@]/#/"$root"/target/}"
}

stage_program() {
  local lib=$1 temporal
  temporal=$(JAVA_HOME=$java_home "$root/deployment/temporal/install.sh")
  mkdir -p "$lib/.app" "$stage/usr/bin"
  stage_java "$lib/java"
  install -m 755 "$root/backstay" "$lib/"
  install -D -m 644 "$root/scripts/train.sh" "$lib/scripts/train.sh"
  install -m 755 "$temporal" "$lib/temporal"
  cp -r "$app" "$lib/.app/$id"
  rm -f "$lib/.app/$id"/*.aot*
  find "$lib/.app/$id/native" -mindepth 1 -maxdepth 1 ! -name "$HOSTTYPE" -exec rm -r {} +
  find "$lib" -name '*.so' -exec chmod 644 {} +
  ln -s "$id" "$lib/.app/current"
  ln -s ../lib/backstay/backstay "$stage/usr/bin/backstay"
  # Caches for a quick start fit only the Java that made them.
  java_home=$lib/java train_all "$lib/.app/$id"
  [[ -z $(find "$lib/.app/$id" -maxdepth 1 -name '*.aot' -empty) ]] || die 1 "no package was built, because a training run failed"
  rm -f "$lib/.app/$id"/*.lock
}

stage_java() {
  if [[ -d $java_home/jmods || $("$java_home/bin/jlink" --help) == *"run-time image enabled"* ]]; then
    "$java_home/bin/jlink" --add-modules "$java_modules" --strip-debug --no-header-files --no-man-pages --output "$1"
  else
    # The JDK that the launcher downloads cannot link a smaller runtime, so all its modules are copied.
    install -D "$java_home/bin/java" "$1/bin/java"
    cp -rL "$java_home"/{conf,legal,lib,release} "$1/"
    rm -f "$1"/lib/{src.zip,ct.sym,server/*.jsa}
    # Other hosts must not trust the private certificate authorities of this one; see unpack_jdk.
    if [[ -e $1/lib/security/cacerts.original ]]; then mv "$1"/lib/security/cacerts{.original,}; fi
  fi
  # Graphics and sound are never used, and would need libraries that servers lack.
  rm -f "$1"/lib/lib{awt_xawt,fontmanager,freetype,javajpeg,jawt,jsound,lcms,splashscreen}.so
}

stage_documentation() {
  local doc=$1/doc/backstay
  mkdir -p "$doc/examples" "$1"/{man/man1,bash-completion/completions}
  "$stage/usr/bin/backstay" manual --to "$1/man/man1" >/dev/null
  gzip -9n "$1"/man/man1/*
  "$stage/usr/bin/backstay" tool completion | sed '1{/^#!/d}' >"$1/bash-completion/completions/backstay"
  cp "$root/deployment/debian/copyright" "$doc/"
  cp "$work/$sbom" "$doc/sbom.cdx.json"
  cp "$root"/deployment/layouts/*.yaml "$doc/examples/"
  cp "$root/docs/reference/schemas/config.json" "$doc/config.schema.json"
  gzip -9n <"$root/CHANGELOG.md" >"$doc/NEWS.gz"
}

# Prints a CycloneDX document. It is derived from the list of dependencies, which covers both Java and Go, and which a test keeps current.
print_sbom() {
  local java go
  java=$(sed -n 's/^JAVA_VERSION="\(.*\)"/\1/p' "$java_home/release")
  go=$(LC_ALL=C grep -aoP -m 1 '\xff Go buildinf:.{19}go\K[0-9.]+' "$stage/usr/lib/backstay/temporal") ||
    die 1 "cannot read the Go version of the Temporal server"
  awk -F ' *[|] *' -v version="$version" -v java="$java" -v go="$go" '
    function component(type, ecosystem, name, version, licence,    purl) {
      purl = name "@" version
      sub(/:/, "/", purl)
      gsub(/[+]/, "%2B", purl)
      gsub(/ or /, " OR ", licence)
      return sprintf("{\"type\": \"%s\", \"name\": \"%s\", \"version\": \"%s\", \"purl\": \"pkg:%s/%s\", \"licenses\": [{\"expression\": \"%s\"}]}",
        type, name, version, ecosystem, purl, licence)
    }
    BEGIN {
      print "{\n  \"bomFormat\": \"CycloneDX\",\n  \"specVersion\": \"1.6\",\n  \"version\": 1,"
      print "  \"metadata\": {\"component\": " component("application", "generic", "backstay", version, "Apache-2.0") "},"
      print "  \"components\": ["
    }
    NF == 5 && $3 ~ /[0-9]/ { print "    " component("library", $2 ~ /:/ ? "maven" : "golang", $2, $3, $4) "," }
    END {
      print "    " component("library", "golang", "stdlib", go, "BSD-3-Clause") ","
      print "    " component("platform", "generic", "openjdk", java, "GPL-2.0-only WITH Classpath-exception-2.0") "\n  ]\n}"
    }' "$root/docs/reference/dependencies.md"
}

build_deb() {
  local arch tree=$work/deb maintainer="The Backstay authors <backstay@localhost>"
  arch=$(dpkg --print-architecture)
  packages+=("backstay_${version}_$arch.deb")
  cp -al "$stage" "$tree"
  install -D -m 755 -t "$tree/DEBIAN" "$root"/deployment/debian/{postinst,prerm,postrm}
  install -D -m 644 "$root/deployment/debian/lintian-overrides" "$tree/usr/share/lintian/overrides/backstay"
  printf 'backstay (%s) unstable; urgency=medium\n\n  * See NEWS.gz for the changes.\n\n -- %s  %s\n' "$version" "$maintainer" "$(date -R)" |
    gzip -9n >"$tree/usr/share/doc/backstay/changelog.gz"
  (cd "$tree" && find lib usr -type f -exec md5sum {} + >DEBIAN/md5sums)
  cat >"$tree/DEBIAN/control" <<EOF
Package: backstay
Version: $version
Architecture: $arch
Maintainer: $maintainer
Section: admin
Priority: optional
Installed-Size: $(du -sk "$tree" | cut -f1)
Depends: ca-certificates, libc6, libisal2, libstdc++6, mount, passwd, zlib1g
Recommends: 7zip, e2fsprogs, fuse3, guestfish, kmod, libguestfs-xfs, nbdfuse, nbdkit, smartmontools
Suggests: qemu-system-common
Description: continuous backup and disaster recovery of block volumes
 Backstay records every write to a volume or a virtual machine, so that it can
 be restored to the seconds before a mistake.
 .
 This package includes a Java runtime and a Temporal server.
EOF
  dpkg-deb --root-owner-group -Zzstd -z3 --build "$tree" "$work/${packages[-1]}" >/dev/null
}

build_tar() {
  local tree=$work/tar/${stage##*/}
  packages+=("backstay-$version-linux-$HOSTTYPE.tar.gz")
  mkdir "$work/tar"
  cp -al "$stage" "$tree"
  install -m 755 "$root/deployment/install.sh" "$tree/"
  install -m 644 "$root/LICENSE" "$tree/"
  install -D -m 755 -t "$tree/scripts" "$root"/deployment/debian/{postinst,prerm,postrm}
  tar -czf "$work/${packages[-1]}" --owner=0 --group=0 -C "$work/tar" "${tree##*/}"
}
