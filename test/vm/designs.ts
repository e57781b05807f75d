/** Storage for the guest's disk: its own DRBD device, or a file on a GFS2 that both hosts have mounted. */
import { WAIT_MS } from './cluster.ts';
import { GUEST_KINDS, type GuestKind } from './guest-kinds.ts';
import type { VmLab } from './lab.ts';

export interface Design {
  readonly guest: GuestKind;
  /** Path of the guest's disk on a host. */
  readonly disk: string;
  /** The device that holds GFS2, if both hosts write to it. */
  readonly device?: string;
  /** The services of cluster.xml for a guest of that name, which starts on n1. */
  readonly services: (name: string) => string;
  /** Whether both hosts are permanently Primary. */
  readonly isShared: boolean;
  /** Size of the replicated disk, MiB. */
  readonly size: number;
  /** Copies the image from the shared directory to the guest's disk on n1, which is Primary. */
  readonly fill: (lab: VmLab, image: string) => Promise<void>;
}

/** A DRBD monitor fails after 5 s, and any monitor can take that long on a loaded machine. */
const TOLERANT = '__max_failures="100" __failure_expire_time="1h"';
const DEVICE = '/dev/drbd0';

const OWN_DEVICE = {
  disk: DEVICE,
  services: (name: string) => `<service name="${name}" domain="prefer-n1">
      <drbd name="${name}" resource="r0" ${TOLERANT}/>
      <vm name="${name}" xmlfile="/shared/${name}.xml" migrate_transport="tcp"/>
    </service>`,
  isShared: false,
  size: 64,
  fill: async (lab: VmLab, image: string): Promise<void> => {
    await lab.must('n1', ['dd', `if=/shared/${image}`, `of=${DEVICE}`, 'bs=1M', 'oflag=direct']);
  },
};

const GFS2_STORAGE = `<service name="storage" instances="all">
      <drbd name="r0" resource="r0" shared="yes" ${TOLERANT}/>
      <gfs2 name="images" device="${DEVICE}" mountpoint="/images"/>
    </service>`;
const MAKE_GFS2 = `mkfs.gfs2 -O -q -p lock_dlm -t vm:images -j 2 -J 8 ${DEVICE}`;

const GFS2 = {
  guest: GUEST_KINDS.qemu,
  disk: '/images/web0.raw',
  device: DEVICE,
  services: (name: string) => `${GFS2_STORAGE}
    <service name="${name}" domain="prefer-n1" depend="service:storage">
      <vm name="${name}" xmlfile="/shared/${name}.xml" migrate_transport="tcp"/>
    </service>`,
  isShared: true,
  size: 128,
  async fill(lab: VmLab, image: string): Promise<void> {
    const script = `${MAKE_GFS2} &&
      mount -t gfs2 -o lockproto=lock_nolock ${DEVICE} /mnt && cp /shared/${image} /mnt/ && umount /mnt`;
    await lab.must('n1', ['sh', '-c', script], { timeout: WAIT_MS });
  },
};

const GROUP = 'vg1';

const CLVM = {
  guest: GUEST_KINDS.qemu,
  disk: `/dev/${GROUP}/web0`,
  device: `/dev/${GROUP}/images`,
  services: (name: string) => `<service name="storage" instances="all">
      <drbd name="r0" resource="r0" shared="yes" ${TOLERANT}/>
      <clvm name="images" vg_name="${GROUP}" lv_name="images" ${TOLERANT}/>
      <gfs2 name="images" device="/dev/${GROUP}/images" mountpoint="/images"/>
    </service>
    <service name="${name}" domain="prefer-n1" depend="service:storage">
      <clvm name="${name}" vg_name="${GROUP}" lv_name="${name}" activation_mode="exclusive" ${TOLERANT}/>
      <vm name="${name}" xmlfile="/shared/${name}.xml" migrate_transport="tcp"/>
    </service>`,
  isShared: true,
  size: 256,
  async fill(lab: VmLab, image: string): Promise<void> {
    // lvmlockd cannot grant locks before Picket runs.
    const lvm = '--config global/use_lvmlockd=0';
    const script = `vgcreate ${lvm} ${GROUP} ${DEVICE} && lvcreate ${lvm} -n images -L 128M ${GROUP} &&
      lvcreate ${lvm} -n web0 -L 64M ${GROUP} &&
      mkfs.gfs2 -O -q -p lock_dlm -t vm:images -j 2 -J 8 /dev/${GROUP}/images &&
      dd if=/shared/${image} of=/dev/${GROUP}/web0 bs=1M oflag=direct && vgchange ${lvm} -an ${GROUP}`;
    await lab.must('n1', ['sh', '-c', script], { timeout: WAIT_MS });
  },
};

export const DESIGNS = {
  drbd: { ...OWN_DEVICE, guest: GUEST_KINDS.qemu },
  xen: { ...OWN_DEVICE, guest: GUEST_KINDS.xen },
  gfs2: GFS2,
  clvm: CLVM,
} as const satisfies Readonly<Record<string, Design>>;
export type DesignName = keyof typeof DESIGNS;

/** The DRBD roles on a host while the guest runs on `on` and is not migrating. */
export function rolesAtRest({ isShared }: Design, node: string, on: string): string {
  if (isShared) return 'Primary/Primary';
  return node === on ? 'Primary/Secondary' : 'Secondary/Primary';
}
