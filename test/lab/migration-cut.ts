/**
 * Cuts a lab network at an exact step of libvirt's migration protocol. An nftables rule at the switch recognizes the step's
 * packet, drops it, and then drops everything else on that network. The second heartbeat link stays up.
 */
import { readFile } from 'node:fs/promises';
import type { Lab } from './lab.ts';
import { must } from './run.ts';

const LIBVIRT_PORT = 16509;
const REMOTE_PROGRAM = 0x20008086;

/** Matches a message of libvirt's RPC protocol. After 32 bytes of TCP header, it has its length, program, version and procedure. */
function rpc(direction: 'request' | 'reply', procedure: number): string {
  return `tcp ${direction === 'request' ? 'dport' : 'sport'} ${LIBVIRT_PORT} tcp doff 8 @th,288,32 ${REMOTE_PROGRAM} @th,352,32 ${procedure}`;
}

/** The packets that the source and the target exchange, in order. Begin and Confirm are local to the source. */
const PHASES = {
  connect: rpc('request', 1),
  'prepare-request': rpc('request', 303),
  'prepare-reply': rpc('reply', 303),
  memory: 'tcp dport 49152-49215 meta length > 1000',
  'finish-request': rpc('request', 306),
  /** The target has the complete guest, but the source assumes failure and resumes its own copy. */
  'finish-reply': rpc('reply', 306),
  /** This packet is the last to pass. The source destroys its copy, and the target has not resumed the guest yet. */
  confirm: rpc('reply', 306),
} as const;

export type MigrationPhase = keyof typeof PHASES;
export const MIGRATION_PHASES = Object.keys(PHASES) as readonly MigrationPhase[];

export interface MigrationCut {
  /** Whether the phase was reached, so that the network is down. */
  happened(): Promise<boolean>;
  heal(): Promise<void>;
}

/** Arms the cut of lan0 for the next migration between n1 and n2, in either direction. */
export function cutMigrationAt(lab: Lab, phase: MigrationPhase): Promise<MigrationCut> {
  return filter(
    lab,
    `iifname { "lan0n1", "lan0n2" } ether type @cut drop
    iifname { "lan0n1", "lan0n2" } ${PHASES[phase]} add @cut { ether type } ${phase === 'confirm' ? 'accept' : 'drop'}`,
  );
}

/**
 * Drops only the large packets of the memory stream, on every network, after the first `mib` have passed. Resolves with
 * the function that ends the fault.
 */
export async function dropMigrationData(lab: Pick<Lab, 'directory'>, mib = 0): Promise<MigrationCut['heal']> {
  const quota = mib > 0 ? `quota over ${mib} mbytes` : '';
  return (await filter(lab, `${PHASES.memory} ${quota} drop`)).heal;
}

async function filter(lab: Pick<Lab, 'directory'>, rules: string): Promise<MigrationCut> {
  const nft = ['ip', 'netns', 'exec', `${await readFile(`${lab.directory}/prefix`, 'utf8')}sw`, 'nft'];
  const input = `table bridge migration {
  set cut { type ether_type; flags dynamic; size 4; }
  chain forward {
    type filter hook forward priority 0; policy accept;
    ${rules}
  }
}
`;
  await must([...nft, '-f', '-'], { input });
  return {
    happened: async () =>
      (await must([...nft, 'list', 'set', 'bridge', 'migration', 'cut'])).includes('elements'),
    heal: async () => void (await must([...nft, 'delete', 'table', 'bridge', 'migration'])),
  };
}
