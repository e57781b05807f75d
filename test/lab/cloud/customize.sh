#!/bin/bash
# Configures the fresh Debian in ROOT as a cloud image that boots quickly under emulation: customize.sh ROOT
set -eu
cd "$1"
# Any other data source would contact a metadata address. Only the modules that an SSH login requires are enabled.
cat >etc/cloud/cloud.cfg.d/99-lab.cfg <<'END'
datasource_list: [NoCloud]
cloud_init_modules: [set_hostname, update_etc_hosts, users-groups, ssh]
manage_etc_hosts: true
ssh_genkeytypes: [ed25519]
system_info:
  network:
    renderers: [networkd]
END
# The default key exchange takes seconds under emulation.
echo 'KexAlgorithms curve25519-sha256' >etc/ssh/sshd_config.d/lab.conf
systemctl --root=. --quiet enable systemd-networkd.service
for unit in cloud-config.service cloud-final.service apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer \
  e2scrub_all.timer e2scrub_reap.service fstrim.timer getty.target ldconfig.service user@.service \
  systemd-journal-catalog-update.service systemd-pstore.service systemd-binfmt.service; do
  ln -sf /dev/null "etc/systemd/system/$unit"
done
# As in Debian's image, the kernel has no panic= option, so it hangs after a panic.
mkdir -p boot/grub
cat >boot/grub/grub.cfg <<END
linux /$(echo boot/vmlinuz-*) console=ttyS0 quiet mitigations=off cryptomgr.notests init_on_alloc=0 no_timer_check
initrd /boot/initrd
boot
END
: >etc/machine-id
rm -f etc/ssh/ssh_host_* etc/hostname etc/resolv.conf
rm -rf usr/share/{doc,i18n,info,locale,man}/* var/cache/apt/* var/lib/apt/lists/*
