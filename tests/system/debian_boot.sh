#!/bin/sh
# The first process of a machine of debian.py: Debian's systemd, on a root of its own.
# Usage: debian_boot.sh CACHE DIRECTORY   in new namespaces of everything but users
#   CACHE      base/ is a Debian system, which stays as it is; archives/ and lists/ keep what apt downloads,
#              and ccache/ what the compiler makes
#   DIRECTORY  changes/ takes all that the machine writes
#
# The machine cannot reach the real one's files, devices, kernel settings, modules or clock.
set -eu

cache=$1
cd "$2"
mkdir -p changes work root
mount --make-rprivate /
mount -t overlay none -o "lowerdir=$cache/base,upperdir=changes,workdir=work" root
cd root
mount --bind "$cache/archives" var/cache/apt/archives
mount --bind "$cache/lists" var/lib/apt/lists
mount --bind -o X-mount.mkdir "$cache/ccache" root/.cache/ccache
mount -t proc none proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro none sys
mount -t cgroup2 none sys/fs/cgroup
mount -t tmpfs -o mode=755 none dev
for name in null zero full random urandom tty; do
	cp -a "/dev/$name" dev/
done
pivot_root . mnt
umount --lazy /mnt
exec env -i container=test /usr/bin/setpriv --bounding-set -sys_module,-sys_time,-sys_boot,-syslog \
	/lib/systemd/systemd --system --unit=multi-user.target --show-status=no
