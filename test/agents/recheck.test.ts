/** A brief loss of a link or of the NFS server is not a failure. Runs in virtual time. */
import { describe, expect, it } from 'vitest';
import { withLink } from '#src/agents/mapped/address-agent.ts';
import { createNfsExport } from '#src/agents/nfs-export.ts';
import type { Agent, Operation } from '#src/config/agent.ts';
import { scriptLibvirt } from './vm/scripted-libvirt.ts';

const nfsexport = createNfsExport();
const ip = withLink({ ...nfsexport, monitor: async () => ({ status: 'running', reason: '' }) });

/** Monitors a host whose link and NFS server are down for the first `outage` ms. */
async function monitor(agent: Agent, outage: number, fields: Partial<Operation>): Promise<string> {
  const interfaces = (at: number): string => {
    const flags = at < outage ? ['UP'] : ['UP', 'LOWER_UP'];
    return JSON.stringify([{ ifname: 'eth0', flags, addr_info: [{ local: '10.0.0.80', prefixlen: 24 }] }]);
  };
  const { operation, during, now } = scriptLibvirt({ ip: [interfaces] }, { address: '10.0.0.80' }, fields);
  const read = async (): Promise<Uint8Array> => new TextEncoder().encode(now() < outage ? '0' : '8');
  const files = { ...operation.ports.files, read, list: async () => [] };
  return (await during(agent.monitor({ ...operation, ports: { ...operation.ports, files } }, 0))).status;
}

describe.each([
  ['ip', ip],
  ['nfsexport', nfsexport],
])('%s', (_, agent) => {
  it.each([
    [0, { periodic: true }, 'running'],
    [4_000, { periodic: true }, 'running'],
    [6_000, { periodic: true }, 'failed'],
    [4_000, { periodic: true, timeout: 4_000 }, 'failed'],
    [4_000, {}, 'failed'],
  ])('after an outage of %i ms, a monitor with %j reports %s', async (outage, fields, status) => {
    expect(await monitor(agent, outage, fields)).toBe(status);
  });
});
