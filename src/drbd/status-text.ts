/**
 * Parses `drbdsetup status --verbose`, which DRBD 8.4 and 9 both support. It has one block of `key:value` tokens for
 * each resource:
 *
 *     r0 role:Primary suspended:fencing                  the resource
 *       volume:0 minor:0 disk:UpToDate                   each local volume
 *       peer connection:Connecting role:Unknown          each connection; DRBD 9 uses the peer's host name
 *         volume:0 replication:Off peer-disk:Outdated    each of its volumes, with `done:50.02` during a resync
 *
 * Lines wrap between tokens at 80 characters. After a line of exactly that length, the next one is indented too far.
 */
import type { DrbdConnection, DrbdResource, DrbdResync } from '#src/base/ports.ts';
import { connectionState, isResync, isVerification, withStandAlone } from './condition.ts';

type Draft<T> = { -readonly [K in keyof T]: T[K] };
type ConnectionDraft = Draft<Omit<DrbdConnection, 'peerDisks' | 'resyncs'>> & {
  readonly peerDisks: string[];
  readonly replication: string[];
  resyncs?: DrbdResync[];
};
type ResourceDraft = Draft<Omit<DrbdResource, 'disks' | 'connections'>> & {
  readonly disks: string[];
  readonly connections: ConnectionDraft[];
};

/** Without `--verbose`, drbdsetup omits the disks of a disconnected peer, and DRBD 9 omits whether it has compared them. */
export const STATUS_ARGS = ['status', '--verbose'] as const;

/**
 * `# No currently configured DRBD found.` yields an empty list. Returns undefined for an unknown format, and for output
 * that is truncated within a line, because `suspended:` may have been cut off.
 */
export function parseStatusText(text: string): readonly DrbdResource[] | undefined {
  if (text !== '' && !text.endsWith('\n')) return undefined;
  const resources: ResourceDraft[] = [];
  for (const line of unbroken(text)) {
    const [first = '', ...rest] = line.trim().split(/\s+/);
    const fields = new Map([first, ...rest].flatMap(keyAndValue));
    if (!/^\s/.test(line)) {
      const role = fields.get('role');
      if (first.includes(':') || role === undefined) return undefined;
      const suspended = reasons(fields.get('suspended'));
      resources.push({ name: first, role, suspended, disks: [], connections: [] });
      continue;
    }
    const resource = resources.at(-1);
    if (resource === undefined) return undefined;
    if (fields.get('client') === 'yes') resource.isClient = true;
    if (fields.has('disk')) resource.disks.push(fields.get('disk') ?? '');
    else if (!first.includes(':')) resource.connections.push(connection(first, fields));
    const peerDisk = fields.get('peer-disk');
    const peer = resource.connections.at(-1);
    if (peer === undefined || peerDisk === undefined) continue;
    const state = fields.get('replication') ?? 'Off';
    peer.peerDisks.push(peerDisk);
    if (fields.get('peer-client') === 'yes') peer.isClient = true;
    peer.replication.push(state);
    // DRBD shows no progress until it copies data.
    if (isResync(state))
      peer.resyncs = [...(peer.resyncs ?? []), { state, done: percent(fields.get('done') ?? '0') }];
  }
  return resources.map((resource) => ({
    ...resource,
    connections: withStandAlone(
      resource.connections.map(({ replication, ...peer }) => ({
        ...peer,
        ...(replication.some(isVerification) && { isVerifying: true }),
        state: connectionState(peer, replication, resource.disks.length),
      })),
    ),
  }));
}

/** The minor numbers of each resource. A resource is omitted unless the output has one for every volume. */
export function parseMinors(text: string): ReadonlyMap<string, readonly string[]> {
  const blocks = text.split(/^(?=\S)/m).flatMap((block) => {
    const minors = [...block.matchAll(/ minor:(\d+)\s/g)].map(([, minor = '']) => minor);
    return minors.length === block.match(/ disk:/g)?.length
      ? [[block.split(/\s/, 1).join(), minors] as const]
      : [];
  });
  return new Map(blocks);
}

/** Returns one line for each resource, connection and volume. A peer's only volume may share the line of its connection. */
function unbroken(text: string): readonly string[] {
  const joined = text.replaceAll(/^#.*/gm, '').replaceAll(/\n +(?=[\w-]+:)(?!volume:|disk:)/g, ' ');
  return joined.split('\n').filter((line) => line.trim() !== '');
}

function connection(name: string, fields: ReadonlyMap<string, string>): ConnectionDraft {
  const id = fields.get('node-id');
  return {
    name,
    peerId: /^\d+$/.test(id ?? '') ? Number(id) : undefined,
    state: fields.get('connection') ?? 'Connected',
    peerRole: fields.get('role') ?? 'Unknown',
    replication: [],
    peerDisks: [],
  };
}

/** `no`, `fencing`, `user,fencing`. */
function reasons(suspended: string | undefined): readonly string[] {
  return suspended === undefined || suspended === 'no'
    ? []
    : suspended.split(',').filter((reason) => reason !== '');
}

function percent(done: string): number | undefined {
  return /^\d+(\.\d+)?$/.test(done) ? Number(done) : undefined;
}

function keyAndValue(token: string): readonly (readonly [string, string])[] {
  const colon = token.indexOf(':');
  return colon < 1 ? [] : [[token.slice(0, colon), token.slice(colon + 1)]];
}
