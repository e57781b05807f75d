/** Lets root log in from each node to the others without a prompt, as live migration requires. */
import { errorMessage } from '#src/base/ports.ts';
import { listed } from '#src/conditions/format.ts';
import { addLine, fail, type Node } from './node.ts';
import type { Step } from './plan.ts';

const DIRECTORY = '/root/.ssh';
const KEY_TYPES = ['ed25519', 'ecdsa', 'rsa'];

const login = (ip: string): readonly string[] => [
  'ssh',
  '-o',
  'BatchMode=yes',
  '-o',
  'ConnectTimeout=30',
  '-l',
  'root',
  ip,
  'true',
];

/** With `only`, just the logins from and to that node are set up. */
export async function planSshTrust(nodes: readonly Node[], only?: Node): Promise<readonly Step[]> {
  const steps: Step[] = [];
  for (const from of nodes) {
    for (const to of nodes) {
      if (from === to || (only !== undefined && from.id !== only.id && to.id !== only.id)) continue;
      if (!(await canLogIn(from, to)))
        steps.push({
          text: `Allow root on ${from.name} to log in to ${to.name} with an SSH key, for live migration`,
          run: () => trust(from, to),
        });
    }
  }
  return steps;
}

/** An address whose cable is not connected requires only its host key, so that a repeated command changes nothing. */
async function canLogIn(from: Node, to: Node): Promise<boolean> {
  const results = await Promise.all(
    to.addresses.map(async ({ ip }) => {
      const { code, stderr } = await from.attempt(login(ip));
      if (code === 0) return 'works';
      const isPrepared =
        /timed out|No route to host|unreachable/.test(stderr) &&
        (await from.attempt(['ssh-keygen', '-F', ip])).code === 0;
      return isPrepared ? 'prepared' : 'fails';
    }),
  );
  return results.includes('works') && !results.includes('fails');
}

async function trust(from: Node, to: Node): Promise<void> {
  for (const node of [from, to]) await node.run(['mkdir', '-p', '-m', '700', DIRECTORY]);
  await addLine(to, `${DIRECTORY}/authorized_keys`, await publicKey(from));
  const ips = to.addresses.map(({ ip }) => ip);
  const explain = (error: unknown): never =>
    fail(
      `${errorMessage(error)}. Live migration requires SSH as root to port 22 of ${listed(ips)}. Allow it, or set up the login manually and specify --no-ssh-keys`,
    );
  // The node scans its own addresses, so its keys arrive over the authenticated connection.
  const hostKeys = await to.run(['ssh-keyscan', '-T', '30', ...ips]).catch(explain);
  for (const line of hostKeys.match(/^[^#\n].*/gm) ?? [])
    await addLine(from, `${DIRECTORY}/known_hosts`, line);
  // The cable of a link may not be connected yet.
  for (const ip of ips.slice(1)) if ((await from.attempt(login(ip))).code === 0) return;
  await from.run(login(ips[0] ?? '')).catch(explain);
}

/** Returns a default key of root that has no passphrase, and generates one if necessary. */
async function publicKey(node: Node): Promise<string> {
  for (const type of KEY_TYPES) {
    const path = `${DIRECTORY}/id_${type}`;
    if ((await node.attempt(['test', '-e', path])).code !== 0)
      await node.run(['ssh-keygen', '-q', '-t', type, '-N', '', '-f', path]);
    const { code, stdout } = await node.attempt(['ssh-keygen', '-y', '-P', '', '-f', path]);
    if (code === 0) return stdout.trim();
  }
  return fail(
    `all SSH keys of root on ${node.name} have a passphrase. Set up the login manually, and specify --no-ssh-keys`,
  );
}
