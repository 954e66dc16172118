#!/bin/sh
# Installs or upgrades Backstay from its tarball, at the same paths as the Debian package. "--uninstall" removes it, but keeps
# the keys and backups in /var/lib/backstay.
set -eu
cd -- "$(dirname -- "$0")"
umask 022
lib=/usr/lib/backstay

die() { echo "install.sh: $*" >&2; exit 1; }

[ -d ".$lib" ] || die "run this script from the unpacked tarball, which './backstay package' builds"
[ "$(id -u)" = 0 ] || die "run this script as root"
if dpkg-query --search $lib/backstay >/dev/null 2>&1; then die "the Debian package is installed; use apt instead"; fi

case $* in
  "")
    # Running servers have mapped the old files, so these must be unlinked rather than overwritten.
    # The timestamps are preserved because Java ignores its caches otherwise.
    rm -rf $lib.new $lib.old
    cp -RP --preserve=mode,timestamps ".$lib" $lib.new
    chmod -R go+rX,go-w $lib.new # most servers do not run as root
    if [ -e $lib ]; then mv $lib $lib.old; fi
    mv $lib.new $lib
    rm -rf $lib.old
    cp -RP --remove-destination usr/bin usr/share /usr/
    install -D -m 644 -t /lib/systemd/system lib/systemd/system/*.service
    scripts/postinst configure
    echo "installed $(/usr/bin/backstay --version)"
    ;;
  --uninstall)
    scripts/prerm remove
    rm -rf /usr/bin/backstay /usr/share/doc/backstay /usr/share/man/man1/backstay*.1.gz \
      /usr/share/bash-completion/completions/backstay /lib/systemd/system/backstay.service /lib/systemd/system/backstay-devices.service
    scripts/postrm remove
    echo "uninstalled; the keys and backups in /var/lib/backstay were kept"
    ;;
  *) die "usage: install.sh [--uninstall]" ;;
esac
