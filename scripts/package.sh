# "backstay package": a Debian package that needs no Java on the host. Sourced by the launcher.

# What jdeps finds in the libraries, and what they load by name.
readonly java_modules=java.base,java.desktop,java.naming,java.sql,jdk.httpserver,jdk.jfr,jdk.management,jdk.net,jdk.unsupported,jdk.zipfs

# Prints the path of the package.
run_package() {
  local version arch stage target lib temporal id
  type -P dpkg-deb >/dev/null || die 1 "dpkg-deb is missing, so no package can be made. Debian/Ubuntu: apt install dpkg"
  [[ -x $java_home/bin/jlink ]] || die 1 "$java_home has no jlink; set BACKSTAY_JAVA_HOME to a JDK"
  [[ -d $java_home/jmods || $("$java_home/bin/jlink" --help) == *"run-time image enabled"* ]] ||
    die 1 "the JDK $java_home cannot make the Java runtime of a package. Install Temurin 25 (https://adoptium.net/installation/linux/)"
  temporal=$("$root/deployment/temporal/install.sh")
  arch=$(dpkg --print-architecture)
  id=${app##*/}
  # A later build is a later version, and a release is later than all of them.
  version=$(sed -n '0,/<version>/s/.*<version>\(.*\)<\/version>.*/\1/p' "$root/pom.xml")
  version=${version/-SNAPSHOT/\~${id%-*}}
  version=${version//-/.}
  target=$root/target/backstay_${version}_$arch.deb
  mkdir -p "$root/target"
  stage=$(mktemp -d "$root/target/package.XXXXXX")
  # shellcheck disable=SC2064 # the name is local
  trap "rm -rf '$stage'" EXIT
  chmod 755 "$stage"
  lib=$stage/usr/lib/backstay
  say "making $target"
  mkdir -p "$lib/.app" "$stage"/{DEBIAN,usr/bin,lib/systemd/system,usr/share/{man/man1,doc/backstay,bash-completion/completions}}

  "$java_home/bin/jlink" --add-modules "$java_modules" --strip-debug --no-header-files --no-man-pages --output "$lib/java"
  cp "$root/backstay" "$lib/"
  install -D -m 644 "$root/scripts/train.sh" "$lib/scripts/train.sh"
  install -m 755 "$temporal" "$lib/temporal"
  cp -r "$app" "$lib/.app/$id"
  rm -f "$lib/.app/$id"/*.aot*
  find "$lib/.app/$id/native" -mindepth 1 -maxdepth 1 ! -name "$HOSTTYPE" -exec rm -r {} +
  ln -s "$id" "$lib/.app/current"
  ln -s ../lib/backstay/backstay "$stage/usr/bin/backstay"
  # Caches for a quick start fit only the Java that made them.
  java_home=$lib/java
  train_all "$lib/.app/$id"
  [[ -z $(find "$lib/.app/$id" -maxdepth 1 -name '*.aot' -empty) ]] || die 1 "no package was built, because a training run failed"
  rm -f "$lib/.app/$id"/*.lock

  "$lib/backstay" manual --to "$stage/usr/share/man/man1" >/dev/null
  gzip -9n "$stage"/usr/share/man/man1/*
  "$lib/backstay" tool completion >"$stage/usr/share/bash-completion/completions/backstay"
  cp "$root/LICENSE" "$stage/usr/share/doc/backstay/copyright"
  cp "$root"/deployment/debian/*.service "$stage/lib/systemd/system/"
  install -m 755 "$root"/deployment/debian/{postinst,prerm,postrm} "$stage/DEBIAN/"
  cat >"$stage/DEBIAN/control" <<EOF
Package: backstay
Version: $version
Architecture: $arch
Maintainer: The Backstay authors <backstay@localhost>
Section: admin
Priority: optional
Installed-Size: $(du -sk "$stage" | cut -f1)
Depends: bash, libc6, libisal2, mount, passwd, util-linux
Recommends: 7zip, e2fsprogs, fuse3, guestfish, kmod, libguestfs-xfs, nbdfuse, nbdkit, smartmontools
Suggests: qemu-system-common
Description: continuous backup and disaster recovery of block volumes
 Brings its own Java and its own Temporal server. To start: backstay up
EOF
  dpkg-deb --root-owner-group -Zzstd -z3 --build "$stage" "$target" >&2
  printf '%s\n' "$target"
}
