/**
 * What libvirt's drivers can do with a guest, in one table. The agent asks this, and nowhere for the hypervisor's name.
 * Xen's column: libvirt 9.0 with Xen 4.17, tried in an emulated host; the reasons stand in libvirt's src/libxl.
 */

/** Attributes of a `<vm>` that not every driver can honour. */
export type DriverAttribute =
  | 'auto_converge'
  | 'migrate_bandwidth'
  | 'migrate_unsafe'
  | 'postcopy'
  | 'snapshot';

export interface Driver {
  /** URI of the driver on another host, which is reached by this transport. */
  readonly uriOf: (transport: string, host: string) => string;
  /** Attributes without effect, each with the reason. libvirt refuses a migration that asks for one of them. */
  readonly lacks: Readonly<Partial<Record<DriverAttribute, string>>>;
  /** Whether a job tells what it is, and how much it has sent. */
  readonly tellsProgress: boolean;
  /** Whether a migration can be cancelled. Where it can't, it goes on although nobody waits for it any more. */
  readonly cancels: boolean;
  /**
   * Whether `shut off` and `paused` are final. Where they are not, they are also said of a guest that arrives by a
   * migration, reboots, or still has its memory and disks: only the job that libvirt has on it tells.
   */
  readonly finalStates: boolean;
  /** Configurations of the hypervisor's own, which libvirt can read: where they stand, and in which formats. */
  readonly ownFiles?: { readonly folder: string; readonly formats: readonly string[] };
  /** Whether a start can throw away a saved memory by itself (`--force-boot`). */
  readonly forcesBoot: boolean;
  /** Whether QEMU's monitor and the guest agent can be asked. */
  readonly asksInside: boolean;
  /** Whether guests are the hypervisor's, with their memory, and no processes of the host. */
  readonly ownsGuests: boolean;
}

const QEMU: Driver = {
  uriOf: (transport, host) => remote('qemu', transport, host, 'system'),
  lacks: {},
  tellsProgress: true,
  cancels: true,
  finalStates: true,
  forcesBoot: true,
  asksInside: true,
  ownsGuests: false,
};

const XEN: Driver = {
  uriOf: (transport, host) => remote('xen', transport, host, ''),
  lacks: {
    auto_converge: 'Xen slows no guest down',
    migrate_bandwidth: 'Xen has no such limit',
    migrate_unsafe: 'Xen calls no disk unsafe',
    postcopy: 'Xen has no post-copy',
    snapshot: 'there is no telling whether the guest has run since its memory was saved',
  },
  tellsProgress: false,
  cancels: false,
  finalStates: false,
  // Format xen-xm: for the syntax of older disks.
  ownFiles: { folder: '/etc/xen', formats: ['xen-xl', 'xen-xm'] },
  forcesBoot: false,
  asksInside: false,
  ownsGuests: true,
};

/** Driver behind a URI, as far as it is known. Others are called like QEMU's, but for what only QEMU has. */
export function driverOf(uri: string): Driver {
  if (uri.startsWith('xen')) return XEN;
  return uri.startsWith('qemu') ? QEMU : { ...QEMU, asksInside: false };
}

/** no_tty: an ssh that would ask for a password fails instead. */
function remote(scheme: string, transport: string, host: string, path: string): string {
  return `${scheme}+${transport}://${host}/${path}${transport === 'ssh' ? '?no_tty=1' : ''}`;
}
