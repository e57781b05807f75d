/** Lists the TCP ports of this host that DRBD, the lock manager and live migration need, and how to test each safely. */
import { driverOf } from '#src/agents/vm/driver.ts';
import { routesTo } from '#src/agents/vm/migrate-command.ts';
import { hypervisorUri, migrationSettings } from '#src/agents/vm/settings.ts';
import type { NeededPort } from '#src/api/types/host-facts.ts';
import { canonicalIp } from '#src/base/address.ts';
import type { DrbdStatus } from '#src/base/ports.ts';
import { MIGRATION_PORTS } from '#src/conditions/blocked-ports.ts';
import { isLoopback } from '#src/config/addresses/conflicts.ts';
import { migrationAddresses } from '#src/config/addresses/migration.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import { nodesMeant, valuesOf } from '#src/drbd/definitions.ts';
import { QEMU_URI } from '#src/libvirt/host-uri.ts';
import { migrantOf, migratable } from '#src/resources/migratable.ts';
import { type AskPorts, ask } from './ask-host.ts';
import { definitionsHere } from './drbd/definitions-here.ts';
import { lockspaceUses } from './lockspaces/use.ts';

interface Input extends AskPorts {
  readonly drbdStatus: () => Promise<DrbdStatus>;
  readonly agents: AgentRegistry;
  readonly config: ClusterConfig;
  readonly self: NodeConfig;
}

const DLM_PORT = 21064;
const SSH_PORT = 22;
const TRANSPORT_PORTS: Readonly<Record<string, number>> = {
  ssh: SSH_PORT,
  libssh: SSH_PORT,
  libssh2: SSH_PORT,
  tls: 16514,
  tcp: 16509,
};

/** Never rejects. */
export async function neededPorts(input: Input): Promise<readonly NeededPort[]> {
  return (await Promise.all([drbdPorts(input), lockManagerPort(input), migrationPorts(input)])).flat();
}

async function drbdPorts(input: Input): Promise<readonly NeededPort[]> {
  const { config, self } = input;
  const used = config.services.flatMap(startOrder).filter(({ type }) => type === 'drbd');
  const names = new Set(used.map(({ name, attributes }) => attributes['resource'] ?? name));
  if (names.size === 0) return [];
  const [{ definitions = [] }, resources] = await Promise.all([definitionsHere(input), input.drbdStatus()]);
  const nodes = config.nodes.map(({ name, addresses }) => ({
    name,
    ips: addresses.map(({ ip }) => ip),
    runs: true,
  }));
  return definitions.flatMap((definition): readonly NeededPort[] => {
    const { name, hosts } = definition;
    const copies = hosts.map((host) => ({ ...host, node: nodesMeant(host, nodes)[0]?.name }));
    const own = copies.find(({ node }) => node === self.name);
    const peer = copies.find((copy) => copy !== own);
    const [host] = own?.ips ?? [];
    if (!names.has(name) || own?.port === undefined || host === undefined || peer?.node === undefined)
      return [];
    const isUp = 'problem' in resources || resources.find((one) => one.name === name);
    const states = typeof isUp === 'object' ? isUp.connections.map(({ state }) => state) : [];
    // With more hosts, a proxy or RDMA, the first address is not necessarily the one that the peer uses.
    const isPlain =
      hosts.length === 2 &&
      !isLoopback(host) &&
      !valuesOf(definition, 'net/transport', 'tcp').includes('rdma');
    const isIdle = isUp !== true && states.every((state) => state === 'StandAlone');
    const test = !isPlain ? 'skip' : isIdle ? 'unused' : states.includes('Connecting') ? 'waiting' : 'skip';
    const source = { node: peer.node, host: peer.ips[0], isConnected: states[0] === 'Connected' };
    return [{ purpose: 'drbd', resource: name, host, port: own.port, test, sources: [source] }];
  });
}

async function lockManagerPort(input: Input): Promise<readonly NeededPort[]> {
  const { config, self, agents } = input;
  const host = self.addresses[0]?.ip;
  if (host === undefined || lockspaceUses(config, agents).size === 0) return [];
  const sockets = await socketsOf(input, `sport = :${DLM_PORT} or dport = :${DLM_PORT}`);
  const sources = config.nodes
    .filter(({ id }) => id !== self.id)
    .map(({ name, addresses }) => {
      const ip = addresses[0]?.ip;
      const isConnected = sockets?.some(({ state, peer }) => state === 'ESTAB' && peer === ip) === true;
      return { node: name, host: ip, isConnected };
    });
  const isListening = sockets?.some(({ state }) => state === 'LISTEN');
  const test = isListening === undefined ? 'skip' : isListening ? 'waiting' : 'unused';
  return [{ purpose: 'dlm', host, port: DLM_PORT, test, sources }];
}

async function migrationPorts(input: Input): Promise<readonly NeededPort[]> {
  const { config, self, agents } = input;
  const target = { nodeName: self.name, addresses: migrationAddresses(config, self) };
  const all = config.services.flatMap((service): readonly NeededPort[] => {
    const guest = migratable(service, agents).can ? migrantOf(service, agents)?.guest : undefined;
    if (guest?.type !== 'vm' || !mayRunOn(service, config, self.id)) return [];
    const driver = driverOf(hypervisorUri(guest.attributes) ?? QEMU_URI);
    const routes = routesTo(target, migrationSettings(guest.attributes, driver), driver);
    const sources = config.nodes
      .filter(({ id }) => id !== self.id && mayRunOn(service, config, id))
      .map(({ name }) => ({ node: name }));
    const common = { sources, routes: routes.map(({ uri }) => uri).join(' ') };
    return routes.flatMap(({ uri, data = '' }): readonly NeededPort[] => {
      const [control, stream] = [URL.parse(uri), URL.parse(data)];
      const port = Number(control?.port) || TRANSPORT_PORTS[control?.protocol.match(/\+(\w+)/)?.[1] ?? 'tls'];
      if (control === null || port === undefined) return [];
      const range =
        stream === null ? [] : MIGRATION_PORTS.map((one) => ({ ...hostOf(stream, 'reserve'), port: one }));
      return [
        { ...common, purpose: 'migration', ...hostOf(control, 'unused'), port },
        ...range.map((one) => ({ ...common, purpose: 'migration-data' as const, ...one })),
      ];
    });
  });
  const needed = [...new Map(all.map((one) => [JSON.stringify(one), one])).values()];
  return Promise.all(
    needed.map(async (one): Promise<NeededPort> => {
      if (one.test !== 'unused') return one;
      const sockets = await socketsOf(input, `sport = :${one.port}`);
      if (sockets?.some(({ state }) => state === 'LISTEN')) return { ...one, test: 'connect' };
      // If sshd does not listen on the default port, the ssh configuration of the peers probably names another one.
      return one.port === SSH_PORT ? { ...one, test: 'skip' } : one;
    }),
  );
}

/** A host name is not tested, because Picket never resolves names. */
function hostOf({ hostname }: URL, test: NeededPort['test']): Pick<NeededPort, 'host' | 'test'> {
  const ip = canonicalIp(hostname.replaceAll(/[[\]]/g, ''));
  return ip === undefined ? { host: hostname, test: 'skip' } : { host: ip, test };
}

/** The TCP sockets that match the filter, including those of the kernel. Undefined if ss fails. */
async function socketsOf(ports: AskPorts, filter: string) {
  const output = await ask(ports, 'ss', ['-Htan', filter]);
  return output?.split('\n').map((line) => {
    const [state, , , , peer = ''] = line.split(/\s+/);
    return { state, peer: canonicalIp(peer.replaceAll(/:[\d*]+$|[[\]]/g, '')) };
  });
}
