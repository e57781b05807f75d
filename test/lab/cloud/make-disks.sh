#!/bin/bash
# Writes the system in ROOT to bios.qcow2 and uefi.qcow2 in the current directory: make-disks.sh ROOT
# The partitions have the numbers of Debian's image, which has both 14 (BIOS boot) and 15 (EFI system).
set -eu
root=$1
boot=2048 system=18432
put() { dd of=disk conv=notrunc status=none "$@"; }

# partition NUMBER TYPE: creates a disk with the root file system and one boot partition.
partition() {
  rm -f disk
  truncate -s 640M disk
  sfdisk --quiet disk <<END
label: gpt
disk1: start=$system, size=630MiB, type=linux
disk$1: start=$boot, size=$((system - boot)), type=$2
END
  mkfs.ext4 -q -F -L cloud-root -d "$root" -E offset=$((system * 512)) disk 630M
}

partition 14 21686148-6449-6E6F-744E-656564454649
chroot "$root" grub-mkimage -O i386-pc -p '(hd0,gpt1)/boot/grub' biosdisk part_gpt ext2 normal linux >core.img
put if="$root/usr/lib/grub/i386-pc/boot.img" bs=440 count=1
put if=core.img seek=$boot
# grub-install requires a block device. It would store these two sector numbers, 2048 and 2049.
printf '\0\10' | put bs=1 seek=$((0x5c))
printf '\1\10' | put bs=1 seek=$((boot * 512 + 0x1f4))
qemu-img convert -f raw -O qcow2 disk bios.qcow2

partition 15 uefi
chroot "$root" sh -e <<END
mformat -i /esp -C -T $((system - boot)) -h 64 -s 32 ::
mmd -i /esp ::EFI ::EFI/BOOT ::EFI/debian
mcopy -i /esp /usr/lib/shim/shimx64.efi.signed ::EFI/BOOT/BOOTX64.EFI
mcopy -i /esp /usr/lib/grub/x86_64-efi-signed/grubx64.efi.signed ::EFI/BOOT/grubx64.efi
printf 'search --label cloud-root --set root\nconfigfile /boot/grub/grub.cfg\n' >/grub.cfg
mcopy -i /esp /grub.cfg ::EFI/debian/grub.cfg
END
put if="$root/esp" seek=$boot
qemu-img convert -f raw -O qcow2 disk uefi.qcow2
rm disk core.img
