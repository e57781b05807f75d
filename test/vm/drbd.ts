/** Configures and queries the kernel's DRBD 8.4 on the virtual hosts. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { nodeAddress } from '#test/lab/network.ts';
import { until } from '#test/lab/until.ts';
import { lastConsoles, POLL_MS, WAIT_MS } from './cluster.ts';
import type { VmLab } from './lab.ts';

const PACKAGED = join(import.meta.dirname, '../../packaging/drbd/picket-drbd-8.4.conf');
const REFUSAL_MS = 240_000;

export interface DrbdFiles {
  /** The resync rate per second. */
  readonly rate?: string;
  /** Whether both hosts are permanently Primary. */
  readonly shared?: boolean;
  /** The handler's timeout in seconds. A fence with fence_ipmilan takes minutes here. */
  readonly fenceTimeout?: number;
  /** Replaces the packaged `ping-int`, in seconds. */
  readonly pingInterval?: number;
  /** Replaces the lab's long `timeout` and `ping-timeout` settings. */
  readonly peerTimeout?: string;
}

/**
 * Each host's files for the resource r0 on /dev/vdc, by path below /disk. DRBD uses the second heartbeat link, so lan0 keeps
 * the cluster together when replication is cut.
 */
export async function drbdFiles({
  rate = '100M',
  fenceTimeout = 600,
  shared = false,
  pingInterval,
  peerTimeout = 'timeout 100; ping-timeout 50;',
}: DrbdFiles = {}): Promise<Readonly<Record<string, string>>> {
  const packaged = await readFile(PACKAGED, 'utf8');
  const tolerant = packaged
    .replace(/--timeout \d+/, `--timeout ${fenceTimeout}`)
    .replace(/(?<=ping-int )\d+/, (usual) => String(pingInterval ?? usual));
  return {
    'drbd.d/global_common.conf': `global { usage-count no; }\ncommon {\n${tolerant}}\n`,
    'drbd.d/r0.res': `resource r0 {
  protocol C;
  device /dev/drbd0 minor 0;
  disk /dev/vdc;
  meta-disk internal;
  disk { c-plan-ahead 0; resync-rate ${rate}; }
  net { ${peerTimeout} connect-int 5; verify-alg crc32c; allow-two-primaries ${shared ? 'yes' : 'no'}; }
  on n1 { address ${nodeAddress('lan1', 0)}:7789; }
  on n2 { address ${nodeAddress('lan1', 1)}:7789; }
}
`,
  };
}

export interface VmDrbd {
  /** Rejects with the output unless the exit code is 0. */
  drbdadm(node: string, ...args: readonly string[]): Promise<string>;
  /** /proc/drbd as one line: `0: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----`. `s` for `r` means suspended. */
  state(node: string): Promise<string>;
  /** Resolves with that line as soon as it matches. */
  when(node: string, what: string, fits: RegExp): Promise<string>;
  /** Initializes both disks as connected, identical and Secondary, without a resync. */
  create(): Promise<void>;
  /** Confirms that the peer is down, and chooses the copy of a host that has booted alone. `before` runs in between. */
  choose(node: string, peer: string, before?: () => Promise<void>): Promise<void>;
}

export function drbdOf(lab: VmLab): VmDrbd {
  const drbd: VmDrbd = {
    drbdadm: (node, ...args) => lab.must(node, ['drbdadm', ...args], { timeout: WAIT_MS }),
    state: async (node) => (await lab.must(node, ['cat', '/proc/drbd'])).replaceAll('\n', ' '),
    when: (node, what, fits) =>
      until(
        `${what}, by ${node}`,
        async () => {
          const text = await drbd.state(node).catch(() => '');
          return fits.test(text) ? text : undefined;
        },
        WAIT_MS,
        async () => `${await drbd.state(node).catch(String)}\n${await lastConsoles(lab)}`,
        POLL_MS,
      ),
    async create() {
      await Promise.all(
        lab.nodes.map(async (node) => {
          await drbd.drbdadm(node, 'create-md', '--force', 'r0');
          await drbd.drbdadm(node, 'up', 'r0');
        }),
      );
      for (const node of lab.nodes) await drbd.when(node, 'DRBD connected', /cs:Connected .* r[-a-z]{5} /);
      await drbd.drbdadm('n1', 'new-current-uuid', '--clear-bitmap', 'r0');
    },
    async choose(node, peer, before) {
      // The daemon refuses both commands until it has probed its services and formed a view.
      async function repeat(...command: readonly string[]): Promise<void> {
        let output = '';
        const attempt = async (): Promise<true | undefined> => {
          const { code, stdout, stderr } = await lab.exec(node, ['picket', ...command, '--yes']);
          output = stdout + stderr;
          return code === 0 || undefined;
        };
        await until(command.join(' '), attempt, REFUSAL_MS, () => output, POLL_MS);
      }
      await drbd.when(node, 'a copy that may be old', /ds:Consistent\//);
      await repeat('confirm-down', peer);
      await before?.();
      await repeat('drbd', 'use-data', 'r0', node);
    },
  };
  return drbd;
}
