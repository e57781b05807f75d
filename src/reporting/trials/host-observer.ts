/** Detects the changes of this host after which a guest must be checked again. All guests share the observations. */
import type { Files, Millis } from '#src/base/ports.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { mountsOf, pathStates } from '#src/preflight/guests/path-states.ts';
import type { ReportingHost } from '../part.ts';

export interface HostObserver {
  /** The state of each path (see pathStates), or the first whose storage did not respond. `others` are inspected too. */
  paths(
    paths: readonly string[],
    others: () => readonly string[],
  ): Promise<readonly string[] | { readonly silent: string }>;
  /** A text that changes when libvirt restarts, or when a program or a setting that the guest needs changes. */
  software(definition: string): Promise<string>;
  /** Shares each read among the guests that are checked together. */
  readonly files: Pick<Files, 'read'>;
  /** Discards the shared observations. */
  expire(): void;
}

const OBSERVATION_AGE: Millis = 15_000;
const READ_AGE: Millis = 1_000;
/** A process that hangs on dead storage may be unkillable, so an inspection that keeps timing out is not repeated soon. */
const TIMED_OUT_AGE: Millis = 2 * 60_000;

/** A directory changes when a file in it is added, removed or replaced. A trial start must change none of these. */
const SOFTWARE = [
  ...['libvirtd', 'virtqemud'].map((daemon) => `/run/${daemon}.pid`),
  '/run/libvirt/storage',
  ...['qemu.conf', 'nwfilter', 'secrets', 'hooks', 'hooks/qemu', 'hooks/qemu.d'].map(
    (name) => `/etc/libvirt/${name}`,
  ),
  ...['qemu', 'qemu/firmware', 'qemu-kvm', 'seabios', 'OVMF'].map((name) => `/usr/share/${name}`),
  ...['/usr/lib/x86_64-linux-gnu/qemu', '/usr/lib/ipxe/qemu', '/usr/lib64/qemu-kvm', '/usr/bin/swtpm'],
  // QEMU loads dozens of shared libraries.
  ...['/etc/ld.so.cache', '/usr/lib/x86_64-linux-gnu', '/usr/lib/aarch64-linux-gnu', '/usr/lib64'],
];
/** A trial may activate these daemons, so only their exit or restart is a change. */
const HELPERS = ['virtlogd', 'virtlockd'].map((daemon) => `/run/${daemon}.pid`);
/** Only the presence of these devices matters, because udev and logind keep changing their attributes. */
const DEVICES = ['/dev/kvm', '/dev/net/tun'];

export function createHostObserver(ports: ReportingHost['ports']): HostObserver {
  const { clock, files } = ports;
  let shared = { until: 0, asked: new Set<string>(), seen: new Map<string, string>(), mounts: '' };
  /** The lookup with which `shared.mounts` was last compared. */
  let compared: unknown;
  let stamps: { until: Millis; byPath: Map<string, Promise<string>>; common?: Promise<string> } = {
    until: 0,
    byPath: new Map(),
  };
  let reads = { until: 0, byPath: new Map<string, ReturnType<Files['read']>>() };

  const helpers = new Map<string, string>();
  let helperExits = 0;

  function stamp(path: string): Promise<string> {
    return stamps.byPath.getOrInsertComputed(path, () =>
      files.stat(path).then(
        (stat) => (stat === undefined ? '-' : DEVICES.includes(path) ? '+' : `${stat.size}@${stat.changed}`),
        () => '?',
      ),
    );
  }

  function read(path: string): ReturnType<Files['read']> {
    if (clock.now() >= reads.until) reads = { until: clock.now() + READ_AGE, byPath: new Map() };
    return reads.byPath.getOrInsertComputed(path, () => files.read(path));
  }

  async function commonSoftware(): Promise<string> {
    for (const path of HELPERS) {
      const current = await stamp(path);
      if (![undefined, '-', current].includes(helpers.get(path))) helperExits += 1;
      helpers.set(path, current);
    }
    return [helperExits, ...(await Promise.all([...SOFTWARE, ...DEVICES].map(stamp)))].join(' ');
  }

  return {
    files: { read },
    async paths(paths, others) {
      const isCurrent = clock.now() < shared.until && paths.every((path) => shared.asked.has(path));
      let mountAt = await mountsOf({ read });
      const hasNewMounts = mountAt !== compared && [...shared.asked].map(mountAt).join() !== shared.mounts;
      compared = mountAt;
      if (!isCurrent || hasNewMounts) {
        const asked = new Set([...paths, ...others()]);
        const mounts = [...asked].map(mountAt).join();
        const seen = await pathStates(ports, [...asked]);
        const keepsTimingOut = seen.size < asked.size && shared.seen.size < shared.asked.size;
        shared = {
          asked,
          seen,
          mounts,
          until: clock.now() + (keepsTimingOut ? TIMED_OUT_AGE : OBSERVATION_AGE),
        };
        mountAt = await mountsOf(files);
      }
      // An automount blocks while its server is unreachable. The direct checks then name the mount.
      const silent = paths.find((path) => !shared.seen.has(path) && !mountAt(path).startsWith('autofs '));
      return silent === undefined ? paths.map((path) => shared.seen.get(path) ?? 'missing') : { silent };
    },
    async software(definition) {
      const { emulator, files: named = [] } = parseDomain(definition) ?? {};
      // Outside the system's directories a path costs a process, which is acceptable only for the few emulators.
      const own = named.filter(({ what, path }) => what !== 'nvram' && /^\/(?:usr|etc)\//.test(path));
      const paths = [...own.map(({ path }) => path), ...(emulator ? [emulator] : [])];
      if (clock.now() >= stamps.until) stamps = { until: clock.now() + OBSERVATION_AGE, byPath: new Map() };
      stamps.common ??= commonSoftware();
      return (await Promise.all([stamps.common, ...paths.map(stamp)])).join(' ');
    },
    expire() {
      shared.until = 0;
      stamps.until = 0;
      reads.until = 0;
    },
  };
}
