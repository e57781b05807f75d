/** Translates virsh errors into readable messages, and detects conditions that only its text reveals (LC_ALL=C). */
import { changedKeyText, hostWithChangedKey } from '#src/base/changed-host-key.ts';
import { abridgedOutput } from '#src/base/secrets/abridged-output.ts';
import { REFUSAL, type Refusal } from './refusal.ts';

const LONGEST = 400;

/**
 * Returns the last error on one line, because virsh prints the cause after the context. QEMU's arguments, timestamps and
 * IDs are removed, so that the same fault always has the same text.
 */
export function lastError(stderr: string): string {
  const error =
    stderr
      .split(/^error:/m)
      .findLast((one) => one.trim() !== '')
      ?.trim() ?? '';
  // The cause from QEMU or a hook may span several lines, whereas ssh prints its banners before the cause.
  const isWhole = /^error:/m.test(stderr) && !/Cannot recv data|End of file while reading/.test(error);
  const text = (isWhole ? error : error.slice(error.lastIndexOf('\n') + 1))
    .replaceAll(/\d{4}-\d\d-\d\d[T ][\d:.]+(?:Z|\+\d{4}:) /g, '')
    .replaceAll(/\S*qemu[\w-]*: warning: .*/g, '')
    .replaceAll(/-(?:device|object|netdev|blockdev) \{.*\}: /g, '')
    .replace(/^\s*(?:internal error|invalid argument|operation failed): /, '')
    .replace(
      /^(?:process exited while connecting to|qemu unexpectedly closed the) monitor[^:]*:\s*(?=\S)/i,
      '',
    )
    .replaceAll(/ on process \d+/g, '')
    // The environment of a hook can be longer than the limit, and precedes its path.
    .replace(/(?<=Child process \()(?:[A-Z_]+=(?:'[^']*'|\S*) )+/, '')
    .replaceAll(/domain-\d+-/g, 'domain-N-')
    .replaceAll(/\s+/g, ' ')
    .trim();
  return abridgedOutput(text, LONGEST);
}

/**
 * Whether the queried libvirt was unreachable or disconnected during the call. Other connection errors ("Cannot recv
 * data", "End of file") refer to the target of a migration.
 */
export function isSilence(stderr: string): boolean {
  return /failed to connect to the hypervisor|Disconnected from \S+ due to/.test(stderr);
}

/** The errors of QEMU's image locks, virtlockd and sanlock. */
const LOCKED =
  /Failed to get (?:shared )?"[\w ]+" lock|Failed to lock byte|Lockspace resource '.*' is locked|Failed to acquire lock/;

export interface LockConflict {
  readonly reason: string;
  /** The path of the locked image, if the error names it. */
  readonly image: string | undefined;
}

/** Describes a start that failed because another process has locked a disk. Undefined for any other failure. */
export function lockConflict(stderr: string): LockConflict | undefined {
  const error = LOCKED.exec(stderr)?.[0];
  if (error === undefined) return undefined;
  const image = /Is another process using the image \[(.*)\]/.exec(stderr)?.[1];
  const disk = image === undefined ? 'one of its disks' : `disk ${image}`;
  return { reason: `another process has locked ${disk} (${error})`, image };
}

const CANNOT_CONNECT = 'cannot connect to the target at $1: $2';
/** Explanations for failed migrations. The first match wins, and `$1` refers to a capture group. */
const MIGRATION: readonly (readonly [pattern: RegExp, explanation: string])[] = [
  [/operation aborted.*cance(?:l|ll)ed|migration was cance(?:l|ll)ed/, 'the migration was canceled'],
  [
    /Unsafe migration: (.*)/,
    'libvirt considers the migration unsafe: $1. If all nodes share the disks, set migrate_unsafe="yes" with picket config edit',
  ],
  [
    /already exists with uuid (\S+)/,
    'the target has a different guest with the same name (UUID $1). Undefine it there, or give it the same UUID',
  ],
  [
    /already active/,
    'a guest with this name is already active on the target, possibly a copy from an earlier migration',
  ],
  [/another migration job is already running/, 'the guest is already being migrated'],
  [
    /Attempt to migrate guest to the same host (\S*)/,
    'the target reports the same identity as this host ($1). Give libvirt a different host_uuid on each host',
  ],
  [/Host key verification failed/, "ssh cannot verify the target's host key; connect to it once as root"],
  [/Permission denied(?:, please| \()/, "the target refused the ssh login; authorize root's key there"],
  [/ssh: connect to host (\S+) port (\d+): ([^:\n]*)/, 'ssh cannot reach the target ($1, port $2): $3'],
  [/ssh: Could not resolve hostname ([^:]+)/, "cannot resolve the target's address $1"],
  [/(?:connect to server at|out' failed: Failed to connect to) '([^']+)': (.*)/, CANNOT_CONNECT],
  [/Unable to resolve address '([^']+)'/, "cannot resolve the target's address $1"],
  [
    /Failed to connect to remote libvirt URI (\S+?):? (.*)/,
    'libvirt on the target ($1) does not respond: $2',
  ],
  // The target's storage causes the same network errors as the connection to the target.
  [/Cannot access storage file '([^']+)'(.*)/, 'the target cannot access the disk $1$2'],
  [/Could not open '([^']+)': (.*)/, 'the target cannot open $1: $2'],
  [
    /-blockdev \{.*\}: (.*(?:No route to host|Network is unreachable|Connection (?:timed out|reset)).*)/,
    'the target cannot open a disk: $1',
  ],
  [
    /client socket is closed|keepalive timeout|End of file while reading|Connection reset by peer/,
    'the connection to the target was lost',
  ],
  [/No route to host|Network is unreachable|Connection timed out/, 'the target is unreachable'],
  [
    /Cannot get interface MTU on '([^']+)'|Unable to (?:get index for|add) (?:interface|bridge) (\S+)/,
    'bridge $1$2 does not exist on the target',
  ],
  [/no network with matching name '([^']+)'/, 'network $1 does not exist on the target'],
  [/network '([^']+)' is not active/, 'network $1 is not active on the target'],
  [/[Cc]annot (?:allocate|set up guest) memory/, 'the target does not have enough memory'],
  [/(?:missing|not provide required) features: (.*)/, "the target's CPU lacks required features $1"],
  [/Unable to find an unused port/, 'the target has no free port in the migration range'],
  [/domain is not running|failed to get domain|Domain not found/, 'the guest is not running on this node'],
];

/** Whether the target was unreachable, so the migration never began. Localized messages are not recognized. */
export function isUnreached(stderr: string): boolean {
  return /unable to connect to server at|out' failed: Failed to connect to|Unable to resolve address|Failed to connect to remote libvirt|Host key verification|Permission denied(?:, please| \()|Cannot recv data: ssh: |No route to host/i.test(
    stderr,
  );
}

/** Explanations by error code, for localized messages. */
const BY_NUMBER: Readonly<Record<number, string>> = {
  [REFUSAL.aborted]: 'the migration was canceled',
  [REFUSAL.unsafe]:
    'libvirt considers the migration unsafe. If all nodes share the disks, set migrate_unsafe="yes" with picket config edit',
  [REFUSAL.otherCpu]: "the target's CPU lacks required features",
};

/** Explains a failed migration in one line. */
export function migrationText({ code, stderr }: Refusal): string {
  const host = hostWithChangedKey(stderr);
  if (host !== undefined)
    return `${changedKeyText(host)} as root on the source, and connect once with ssh to accept the new key`;
  for (const [pattern, template] of MIGRATION) {
    const match = pattern.exec(stderr);
    if (match === null) continue;
    return template.replaceAll(/\$(\d)/g, (_all, group: string) => match[Number(group)] ?? '').trim();
  }
  const known = code === undefined ? undefined : BY_NUMBER[code];
  const last = lastError(stderr);
  return known === undefined ? last || 'virsh gave no reason' : `${known} (${last})`;
}
