# Builds the RPM from a file tree that tools/package has prepared.
Name: picket
Version: #VERSION#
Release: 1
Summary: High-availability resource manager for small clusters of virtualization hosts
License: Apache-2.0
URL: file:///usr/share/doc/picket/README.md
Requires: systemd >= 240
Requires: diffutils
Requires: iproute
Recommends: iputils
Suggests: ipmitool
Suggests: ethtool
Suggests: fence-agents-all
Suggests: resource-agents
Suggests: restic
Suggests: libnbd
AutoReqProv: no
# The libraries that Node.js needs, under names that are the same in all distributions.
Requires: libc.so.6(GLIBC_2.28)(64bit)
Requires: libstdc++.so.6()(64bit)
Requires: libatomic.so.1()(64bit)
Requires: libgcc_s.so.1()(64bit)

%description
#DESCRIPTION#

%install
cp -a #TREE#/. %{buildroot}/

%files
#FILES#

%pre -p /bin/sh
#FUNCTIONS#
before_install '#FORMAT#'

# Unlike post, posttrans runs after the previous version's files are removed and its scripts have run.
%posttrans -p /bin/sh
#FUNCTIONS#
after_install

%preun -p /bin/sh
#FUNCTIONS#
[ "$1" != 0 ] || leave

%postun -p /bin/sh
#FUNCTIONS#
[ "$1" != 0 ] || after_remove

%triggerin -p /bin/sh -- libvirt-daemon-driver-qemu, libvirt-daemon-driver-libxl
#FUNCTIONS#
put_hook
