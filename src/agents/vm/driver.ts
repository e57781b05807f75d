/**
 * The capabilities of libvirt's drivers. The agent consults these instead of checking the hypervisor's name. The Xen
 * values were tested with libvirt 9.0 and Xen 4.17 on an emulated host; see src/libxl in libvirt for the causes.
 */

/** `<vm>` attributes that some drivers do not support. */
export type DriverAttribute =
  'auto_converge' | 'migrate_bandwidth' | 'migrate_unsafe' | 'on_shutdown' | 'postcopy' | 'snapshot';

export interface Driver {
  /** Returns the driver's URI on a remote host. */
  readonly uriOf: (transport: string, host: string) => string;
  /** Unsupported attributes, with the reasons. libvirt refuses a migration that requests one of them. */
  readonly lacks: Readonly<Partial<Record<DriverAttribute, string>>>;
  /** Whether a job reports its type and progress. */
  readonly reportsProgress: boolean;
  /** Whether a migration can be canceled. If not, it continues even after its caller has given up. */
  readonly cancels: boolean;
  /**
   * Whether `shut off` and `paused` are reliable. If not, they are also reported for a guest that is arriving,
   * rebooting, or still holding its memory and disks. Only the guest's libvirt job reveals the difference.
   */
  readonly finalStates: boolean;
  /** Location and formats of the hypervisor's native configuration files. */
  readonly ownFiles?: { readonly directory: string; readonly formats: readonly string[] };
  /** Whether a start can discard saved memory (`--force-boot`). */
  readonly forcesBoot: boolean;
  /** Whether the QEMU monitor and the guest agent can be queried. */
  readonly hasMonitor: boolean;
  /** Whether guests and their memory belong to the hypervisor, instead of being host processes. */
  readonly ownsGuests: boolean;
}

const QEMU: Driver = {
  uriOf: (transport, host) => remote('qemu', transport, host, 'system'),
  lacks: {},
  reportsProgress: true,
  cancels: true,
  finalStates: true,
  forcesBoot: true,
  hasMonitor: true,
  ownsGuests: false,
};

const XEN: Driver = {
  uriOf: (transport, host) => remote('xen', transport, host, ''),
  lacks: {
    auto_converge: 'Xen cannot throttle a guest',
    migrate_bandwidth: 'Xen has no bandwidth limit',
    migrate_unsafe: 'Xen does not check for unsafe disks',
    on_shutdown: 'under Xen, libvirt reports a failed reboot as a shutdown',
    postcopy: 'Xen does not support post-copy',
    snapshot: 'under Xen, Picket cannot detect whether the guest has run since its memory was saved',
  },
  reportsProgress: false,
  cancels: false,
  finalStates: false,
  // xen-xm covers the older disk syntax.
  ownFiles: { directory: '/etc/xen', formats: ['xen-xl', 'xen-xm'] },
  forcesBoot: false,
  hasMonitor: false,
  ownsGuests: true,
};

/** Returns the driver for a URI. An unknown driver is treated like QEMU, without the monitor and guest agent. */
export function driverOf(uri: string): Driver {
  if (uri.startsWith('xen')) return XEN;
  return uri.startsWith('qemu') ? QEMU : { ...QEMU, hasMonitor: false };
}

/** no_tty makes ssh fail instead of prompting for a password. */
function remote(scheme: string, transport: string, host: string, path: string): string {
  return `${scheme}+${transport}://${host}/${path}${transport === 'ssh' ? '?no_tty=1' : ''}`;
}
