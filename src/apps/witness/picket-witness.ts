/**
 * picket-witness: runs on a host outside the cluster, and gives its vote to one side when the nodes lose contact. It
 * does not start services, fence nodes or become a member.
 */
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { versionLine } from '#src/apps/cli/version.ts';
import type { DatagramSocket } from '#src/base/ports.ts';
import { type Address, type Host, HostError } from '#src/base/ports.ts';
import { escapeControls } from '#src/base/safe-text.ts';
import { readKeyFile } from '#src/config/key-file.ts';
import { createHost } from '#src/host/real-host.ts';
import { spawnGroup } from '#src/host/spawn.ts';
import { createWitnessServer } from '#src/membership/witness/server.ts';
import { readVote, writeVote } from '#src/membership/witness/vote-file.ts';
import {
  CREATE_WITNESS_KEY,
  formatWitnessKey,
  parseWitnessKey,
  type WitnessKeyResult,
} from '#src/wire/witness-key-file.ts';

const USAGE = `usage: picket-witness --cluster NAME [options]

  --cluster NAME    the cluster name in cluster.xml
  --key FILE        the file from picket witness key (default /etc/picket/authkey)
  --convert-key     if that file has the cluster key, replace it with the witness's key; then exit
  --listen ADDRESS  an IP address of this host, or 0.0.0.0 or :: for all (default 0.0.0.0)
  --port PORT       UDP port (default 694)
  --state DIR       directory that stores the current vote (default /var/lib/picket-witness)
  --version
  --help

Add <witness address="AN ADDRESS OF THIS HOST" port="694"/> to cluster.xml. Each witness serves one cluster.
`;

/** EX_CONFIG from sysexits(3). systemd does not restart the witness, because an operator must fix the problem. */
const EXIT_CONFIG = 78;

interface Settings {
  readonly cluster: string;
  readonly key: string;
  readonly convertsKey: boolean;
  readonly state: string;
  readonly local: Address;
}

function fail(line: string, code: number): never {
  process.stderr.write(escapeControls(`picket-witness: ${line}\n`));
  process.exit(code);
}

async function settings(): Promise<Settings> {
  try {
    const { values } = parseArgs({
      options: {
        cluster: { type: 'string' },
        key: { type: 'string', default: '/etc/picket/authkey' },
        'convert-key': { type: 'boolean', default: false },
        listen: { type: 'string', default: '0.0.0.0' },
        port: { type: 'string', default: '694' },
        state: { type: 'string', default: '/var/lib/picket-witness' },
        version: { type: 'boolean', default: false },
        help: { type: 'boolean', default: false },
      },
    });
    if (values.help || values.version) {
      process.stdout.write(values.help ? USAGE : `${await versionLine()}\n`);
      process.exit(0);
    }
    const port = Number(values.port);
    if (!Number.isInteger(port) || port < 1 || port > 65_535)
      throw new Error('--port must be between 1 and 65535');
    if (values.cluster === undefined) throw new Error('--cluster is required');
    const { cluster, key, state, listen } = values;
    return { cluster, key, convertsKey: values['convert-key'], state, local: { host: listen, port } };
  } catch (error) {
    return fail(`${(error as Error).message}; see picket-witness --help`, 2);
  }
}

async function loadKey({ cluster, key }: Settings, { files }: Host): Promise<WitnessKeyResult> {
  const text = await readKeyFile(files, key, process.getuid?.() ?? 0, CREATE_WITNESS_KEY);
  return typeof text === 'string' ? parseWitnessKey(text, key, cluster) : text;
}

/** The witness reports an unusable file when it starts. A host that is also a node may need the key in that file. */
async function convertKey(chosen: Settings, host: Host): Promise<void> {
  const { cluster, key } = chosen;
  const loaded = await loadKey(chosen, host);
  if (!loaded.ok || !loaded.isClusterKey) return;
  for (const config of [join(dirname(key), 'cluster.xml'), '/etc/cluster/cluster.conf'])
    if ((await host.files.stat(config)) !== undefined) return;
  await host.files.writeDurably(key, Buffer.from(formatWitnessKey(cluster, loaded.key)), 0o600);
  host.log.info({ cluster, file: key }, 'replaced the cluster key with a key that can only vote');
}

async function run(chosen: Settings, host: Host): Promise<void> {
  const { cluster, state, local } = chosen;
  const { files, log, clock, random, datagrams, notify } = host;
  const loaded = await loadKey(chosen, host);
  if (!loaded.ok) fail(loaded.problem, EXIT_CONFIG);
  await files.makeDirectory(state, 0o700);
  const path = `${state}/vote`;
  const stored = await readVote(files, path);
  if (!stored.ok) fail(stored.problem, EXIT_CONFIG);
  const server = createWitnessServer({
    key: loaded.key,
    random,
    clock,
    log,
    initial: stored.vote,
    store: (vote) => writeVote(files, path, vote),
  });
  const answerTo = async (packet: Uint8Array, from: Address): Promise<void> => {
    const answer = await server.answer(packet);
    if (answer !== undefined) socket.send(answer, from);
  };
  const socket: DatagramSocket = await datagrams.open(
    local,
    (packet, from) => void answerTo(packet, from),
    (error) => log.debug({ error: error.message }, 'cannot send a response'),
  );
  const members = stored.vote?.members ?? [];
  log.info({ cluster, ...local, members }, 'picket-witness is ready');
  notify.ready();
}

const chosen = await settings();
const host = createHost({ logLevel: 'info', lendsPid: false, spawn: spawnGroup });
for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, () => process.exit(0));

try {
  await (chosen.convertsKey ? convertKey : run)(chosen, host);
} catch (error) {
  if (error instanceof HostError) fail(error.message, 1);
  throw error;
}
