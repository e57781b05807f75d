/** How a command logs in to a peer. */
import { expect, test } from 'vitest';
import { asRoot, logIn, loginsTo, SSH_FAILED } from '#src/admin/setup/login.ts';
import type { NodeStatus } from '#src/api/types/status.ts';
import { HostError } from '#src/base/ports.ts';
import type { NodeConfig } from '#src/config/model.ts';

const NODE = {
  name: 'n2',
  addresses: [
    { link: 'cable', ip: '198.51.100.2' },
    { link: 'lan', ip: '192.0.2.2' },
  ],
} as unknown as NodeConfig;

/** `known` is the entry in known_hosts. Returns each attempt as the key's name and the address. */
async function attempts(known: string, { hasKey = true, mayAsk = false, down = '', stored = '' } = {}) {
  const links = NODE.addresses.map(({ link }) => ({ name: link, up: link !== down }));
  const tried: string[] = [];
  const files = { read: async () => Buffer.from(stored) };
  const logins = await loginsTo(NODE, links as unknown as NodeStatus['links'], files);
  await logIn(logins, mayAsk, async (login, asks) => {
    const { args } = asRoot(login, [], asks);
    const address = args[args.indexOf('--') + 1];
    const key = /HostKeyAlias=(\S+)/.exec(args.join(' '))?.[1] ?? address;
    tried.push(`${key} at ${address}`);
    if (address === 'alias') return;
    if (!args.includes('BatchMode=yes')) {
      tried.push('prompt');
      if (stored === 'locked\n' && address !== 'locked')
        throw new HostError(SSH_FAILED, 'Permission denied (publickey).');
    } else if (key !== known && key !== stored.trim())
      throw new HostError(SSH_FAILED, 'Host key verification failed.');
    else if (!hasKey) throw new HostError(SSH_FAILED, 'Permission denied (publickey,password).');
  }).catch((error: Error) => tried.push(error.message));
  return tried;
}

test('a host key that is known under the name of the node is accepted for its address', async () => {
  expect((await attempts('n2')).at(-1)).toBe('n2 at 198.51.100.2');
});

test('a host key that is known for another address is used', async () => {
  expect((await attempts('192.0.2.2')).at(-1)).toBe('192.0.2.2 at 192.0.2.2');
});

test('a link that is down is not tried', async () => {
  expect(await attempts('n2', { down: 'cable' })).toEqual(['192.0.2.2 at 192.0.2.2', 'n2 at 192.0.2.2']);
});

test('an unknown host key is an error, or a prompt on a terminal', async () => {
  expect((await attempts('')).at(-1)).toBe('Host key verification failed.');
  expect((await attempts('', { mayAsk: true })).slice(-2)).toEqual([
    '198.51.100.2 at 198.51.100.2',
    'prompt',
  ]);
});

test('the password is requested after the first refusal', async () => {
  expect((await attempts('192.0.2.2', { hasKey: false, mayAsk: true })).slice(1)).toEqual([
    '192.0.2.2 at 192.0.2.2',
    '192.0.2.2 at 192.0.2.2',
    'prompt',
  ]);
});

test('the password is requested for an address from cluster.xml, and not for the stored destination', async () => {
  const tried = await attempts('192.0.2.2', { stored: 'stale\n', hasKey: false, mayAsk: true });
  expect(tried.slice(-3)).toEqual(['stale at stale', '192.0.2.2 at 192.0.2.2', 'prompt']);
});

test('the stored destination prompts if its key has a passphrase, and the other addresses do not use that key', async () => {
  const tried = await attempts('192.0.2.2', { stored: 'locked\n', hasKey: false, mayAsk: true });
  expect(tried.slice(-4)).toEqual(['192.0.2.2 at 192.0.2.2', 'prompt', 'locked at locked', 'prompt']);
});

test('the destination that the operator gave to picket init is tried before any prompt', async () => {
  const options = { stored: 'alias\n', mayAsk: true };
  expect((await attempts('', options)).at(-1)).toBe('alias at alias');
  expect((await attempts('192.0.2.2', { ...options, hasKey: false })).at(-1)).toBe('alias at alias');
});
