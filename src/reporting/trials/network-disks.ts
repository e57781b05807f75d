/**
 * Opens a guest's network disks read-only in a minimal stand-in, and therefore with libvirt's secrets and QEMU's permissions.
 *
 * Read-only is not harmless for RBD: QEMU always reads the first bytes, and if the image has a journal or a persistent
 * cache, a read takes the lock from the running guest. librbd never locks a snapshot, so the stand-in requests one that
 * does not exist. librbd reports that only after it has authenticated, and read the image's header from an OSD.
 */
import type { Millis } from '#src/base/ports.ts';
import { find, readTree, renderTree, type XmlNode } from '#src/base/xml/tree.ts';
import { STAND_IN } from '#src/libvirt/stand-in-name.ts';
import { lastError } from '#src/libvirt/virsh-errors.ts';
import { error } from '#src/preflight/guests/findings.ts';
import { type TrialPorts, trialsOf } from '#src/preflight/guests/stand-in-removal.ts';
import { explainRefusal, HOW_TO_EDIT, type TrialFailure } from '#src/preflight/guests/trial-errors.ts';
import type { StandIn } from './stand-in.ts';
import type { NetworkImage } from './stand-in-disks.ts';
import { CANCELED, CREATE_MS, launchStandIn } from './stand-in-launch.ts';
import { element } from './stand-in-rules.ts';

/** Opens the disks again, without the rest of the trial. */
export interface Recheck {
  /** Equal for guests that use the same storage servers. */
  readonly servers: string;
  /** Returns whether all disks opened. Never rejects. */
  run(cancel: AbortSignal): Promise<boolean>;
}

/** Ceph's client would wait 300 s for a monitor, and indefinitely for an OSD. */
const OPEN_MS: Millis = 15_000;
/** A timeout is attributed to the server only if the stand-in starts this many times faster without the image. */
const MARGIN = 3;
/** The other images of a server fail immediately for this long after two have timed out. It is shorter than a retry's pause. */
const SILENT_MS: Millis = 40_000;

const TIMED_OUT = 'the server did not respond';

/** QEMU has the same error for a missing snapshot and a missing image, so the stand-in enables librbd's own messages. */
const IMAGE_FOUND = `failed to find snapshot ${STAND_IN}`;
const CEPH_MESSAGES = element('qemu:commandline', {}, [
  element('qemu:env', { name: 'CEPH_ARGS', value: '--err_to_stderr=true' }),
]);
const QEMU_NAMESPACE = { 'xmlns:qemu': 'http://libvirt.org/schemas/domain/qemu/1.0' };

/** The first match wins. */
const REMEDIES: readonly (readonly [pattern: RegExp, fix: string])[] = [
  [
    /Unknown (?:driver|protocol)/,
    'install qemu-block-extra (Debian) or qemu-kvm-block-rbd (RHEL) on this host',
  ],
  [/conf file|certificate|TLS/, "copy the storage client's configuration and certificates to this host"],
  [
    /secret|Permission denied|not permitted/i,
    "set the same key as on the other nodes with virsh secret-set-value, and check the user's permissions on the server",
  ],
  [
    /(?:header|pool).*No such file|export/,
    `verify that this host uses the same server as the other nodes, or correct the image's name ${HOW_TO_EDIT}. A new image would not have the guest's data, so create the image only for a new guest`,
  ],
];
const GENERAL_FIX =
  'verify that the storage is running, that this host can reach it, and that it accepts a second client';

/** The images that have timed out since each server last responded, and the time of the last timeout. */
type Timeouts = Map<string, { readonly names: ReadonlySet<string>; readonly at: Millis }>;
const timeoutsByScope = new WeakMap<object, Timeouts>();

/**
 * Returns the first failure, or else the parts that could not be tried. A `batch` disregards the timeouts of other
 * trials, so that `picket doctor` detects a repair. The caller must hold the host's queue of trials.
 */
export async function openImages(
  ports: TrialPorts,
  { xml, images }: StandIn,
  cancel: AbortSignal | undefined,
  batch: object = trialsOf(ports),
): Promise<TrialFailure | readonly string[]> {
  const timeouts: Timeouts = timeoutsByScope.getOrInsertComputed(batch, () => new Map());
  const untested: string[] = [];
  for (const image of images) {
    const server = serverOf(image);
    const { names = new Set<string>(), at = 0 } = timeouts.get(server) ?? {};
    if (names.size > 1 && ports.clock.now() - at < SILENT_MS) return failure(image, TIMED_OUT);
    const cause = await whyClosed(ports, xml, image.source, cancel);
    if (cause === TIMED_OUT)
      timeouts.set(server, { names: new Set([...names, nameOf(image)]), at: ports.clock.now() });
    if (cause === undefined)
      for (const scope of [batch, trialsOf(ports)]) timeoutsByScope.get(scope)?.delete(server);
    else if (typeof cause === 'string') return failure(image, cause);
    else if (cause.kind === 'inconclusive') return cause;
    else untested.push(`the source of disk ${image.target}`);
  }
  return untested;
}

export function recheckOf(ports: TrialPorts, standIn: StandIn): Recheck {
  return {
    servers: [...new Set(standIn.images.map(serverOf))].toSorted().join(' '),
    run: async (cancel) =>
      !('kind' in (await trialsOf(ports).queue(() => openImages(ports, standIn, cancel)))),
  };
}

/** Returns the cause as a text if the image is at fault, and a failure if the stand-in or libvirt is. */
async function whyClosed(
  ports: TrialPorts,
  xml: string,
  source: XmlNode,
  cancel: AbortSignal | undefined,
  timeout: Millis = OPEN_MS,
): Promise<string | TrialFailure | undefined> {
  const result = await launchStandIn(ports, minimalStandIn(xml, source), timeout, cancel);
  if (result?.kind !== 'refused' && result?.kind !== 'silent') return result;
  if (result.kind === 'silent' && !result.late) return { kind: 'inconclusive', why: result.message };
  const output = `${result.kind === 'refused' ? result.stderr : ''}\n${result.log}`;
  if (output.includes(IMAGE_FOUND)) return undefined;
  // The lines from librbd have thread IDs, which would make each failure look different.
  const [, reason] = /-blockdev \{.*\}: (.+)/.exec(output) ?? [];
  if (result.kind === 'refused' && reason !== undefined) return lastError(reason);
  if (result.kind === 'silent' && timeout > OPEN_MS) return cancel?.aborted === true ? CANCELED : TIMED_OUT;
  const began = ports.clock.now();
  const control = await launchStandIn(ports, minimalStandIn(xml), CREATE_MS, cancel);
  if (control?.kind === 'silent') return { kind: 'inconclusive', why: control.message };
  if (control?.kind === 'refused') return explainRefusal(control, undefined);
  if (control !== undefined || result.kind === 'refused') return control ?? result.message;
  const needed = MARGIN * (ports.clock.now() - began);
  return needed <= OPEN_MS ? TIMED_OUT : whyClosed(ports, xml, source, cancel, needed);
}

/** The stand-in without firmware and other devices. A recheck therefore adds no port to a bridge. */
function minimalStandIn(xml: string, source?: XmlNode): string {
  const root = readTree(xml);
  const couldLock =
    source?.attributes['protocol'] === 'rbd' && !find(source, 'snapshot')[0]?.attributes['name'];
  const snapshot = couldLock ? [element('snapshot', { name: STAND_IN })] : [];
  const disks =
    source === undefined
      ? []
      : [
          element('disk', { type: 'network' }, [
            element('driver', { name: 'qemu', type: 'raw' }),
            { ...source, children: [...snapshot, ...source.children] },
            element('target', { dev: 'vda', bus: 'virtio' }),
            element('readonly'),
          ]),
        ];
  return renderTree(
    element('domain', { ...root?.attributes, ...QEMU_NAMESPACE }, [
      ...['name', 'uuid', 'title', 'memory', 'vcpu', 'cpu', 'seclabel'].flatMap((name) => find(root, name)),
      element('os', {}, find(root, 'os', 'type')),
      element('devices', {}, [...find(root, 'devices', 'emulator'), ...disks]),
      ...(couldLock ? [CEPH_MESSAGES] : []),
    ]),
  );
}

function failure(image: NetworkImage, cause: string): TrialFailure {
  const fix = REMEDIES.find(([pattern]) => pattern.test(cause))?.[1] ?? GENERAL_FIX;
  const text = `disk ${image.target}: cannot open ${nameOf(image)} on ${serverOf(image)}: ${cause}`;
  return { kind: 'failed', findings: [error(text, fix, { cause })] };
}

function nameOf({ source: { attributes } }: NetworkImage): string {
  return `${attributes['protocol']}:${attributes['name'] ?? ''}`;
}

function serverOf({ source }: NetworkImage): string {
  const hosts = find(source, 'host').map(
    ({ attributes: { name, port, socket } }) => socket ?? [name, port].filter(Boolean).join(':'),
  );
  return (
    hosts.toSorted().join(', ') ||
    `the monitors in ${find(source, 'config')[0]?.attributes['file'] ?? 'ceph.conf'}`
  );
}
