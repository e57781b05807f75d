/** Candidate changes to cluster.xml that may mitigate a failure. Each is tested by simulating the failure again. */
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import type { Failure } from './failures.ts';

export interface Improvement {
  /** A noun phrase that describes the change. */
  readonly text: string;
  readonly config: ClusterConfig;
}

/** Documentation addresses (RFC 5737), which no real network uses. */
const NET = '192.0.2.';
const OUTSIDE = '198.51.100.1';

type Proposal = (config: ClusterConfig, failure: Failure) => Improvement | undefined;

/** Returns the candidate changes, smallest first. */
export function improvementsFor(config: ClusterConfig, failure: Failure): readonly Improvement[] {
  return PROPOSALS.flatMap((propose) => propose(config, failure) ?? []);
}

const secondLink: Proposal = (config, { kind }) => {
  const { heartbeat, nodes } = config;
  if ((kind !== 'cable' && kind !== 'switch') || heartbeat.links.length > 1) return undefined;
  const link = 'second';
  const address = (id: number) => ({ link, ip: `${NET}${id}`, port: heartbeat.port });
  return {
    text: 'a second heartbeat <link> through a different switch',
    config: {
      ...config,
      heartbeat: { ...heartbeat, links: [...heartbeat.links, link] },
      nodes: nodes.map((node) => ({ ...node, addresses: [...node.addresses, address(node.id)] })),
    },
  };
};

const secondMethod: Proposal = (config, { kind, node: id }) => {
  const node = config.nodes.find((one) => one.id === id);
  if (node === undefined || !['node', 'power', 'device'].includes(kind)) return undefined;
  const outlet = {
    name: 'another outlet',
    agent: 'fence_apc',
    action: 'reboot',
    attributes: { port: '1' },
    timeout: 60_000,
  };
  const fence = [...node.fence, { name: 'another method', devices: [outlet] }];
  const better: NodeConfig = { ...node, fence };
  return {
    text: `${node.fence.length === 0 ? 'a' : 'another'} fence <method> that is independent of the host, such as a switched PDU`,
    config: { ...config, nodes: config.nodes.map((one) => (one === node ? better : one)) },
  };
};

const twoNode: Proposal = (config, { kind }) => {
  const { nodes, quorum } = config;
  if (nodes.length !== 2 || quorum.twoNode || quorum.witness !== undefined || isServiceFailure(kind))
    return undefined;
  return {
    text: '<cman two_node="yes"/>',
    config: { ...config, quorum: { ...quorum, twoNode: true, waitForAll: true } },
  };
};

const pingTarget: Proposal = (config, { kind }) => {
  const { heartbeat, quorum } = config;
  if (!quorum.twoNode || heartbeat.ping.length > 0 || (kind !== 'cable' && kind !== 'switch'))
    return undefined;
  const own = config.nodes[0]?.addresses[0]?.ip ?? '';
  const gateway = own.replace(/\.\d+$/, '.254');
  if (gateway === own || config.nodes.some(({ addresses }) => addresses.some(({ ip }) => ip === gateway)))
    return undefined;
  return {
    text: 'a <ping> target, such as the router on that network',
    config: { ...config, heartbeat: { ...heartbeat, ping: [gateway] } },
  };
};

const witness: Proposal = (config, { kind }) => {
  const { nodes, quorum, heartbeat } = config;
  if (quorum.witness !== undefined || nodes.length % 2 === 1 || isServiceFailure(kind)) return undefined;
  const votes = nodes.reduce((sum, node) => sum + node.votes, 0) + 1;
  const asked = { host: OUTSIDE, port: heartbeat.port, votes: 1, optional: true } as const;
  return {
    text: 'a <witness> on a third host',
    config: {
      ...config,
      quorum: { ...quorum, twoNode: false, waitForAll: false, expectedVotes: votes, witness: asked },
    },
  };
};

const moreNodes: Proposal = (config, { service, node }) => {
  const names = new Set(
    config.services.filter(({ id }) => service === undefined || id === service).map(({ domain }) => domain),
  );
  const narrow = config.domains.filter(
    ({ name, restricted, members }) =>
      restricted && names.has(name) && (node === undefined || members.some((member) => member.node === node)),
  );
  if (narrow.length === 0) return undefined;
  const domains = config.domains.map((domain) =>
    narrow.includes(domain) ? { ...domain, restricted: false } : domain,
  );
  const listed = narrow.map(({ name }) => name).join(', ');
  return { text: `more nodes in failover domain ${listed}`, config: { ...config, domains } };
};

const recovery: Proposal = (config, { service }) => {
  const found = config.services.find(({ id }) => id === service);
  if (found === undefined || !found.recovery.includes('disable')) return undefined;
  const better = { ...found, recovery: 'restart' as const };
  return {
    text: `recovery="restart" for ${found.id}`,
    config: { ...config, services: config.services.map((one) => (one === found ? better : one)) },
  };
};

const PROPOSALS: readonly Proposal[] = [
  twoNode,
  recovery,
  secondLink,
  secondMethod,
  moreNodes,
  pingTarget,
  witness,
];

function isServiceFailure(kind: Failure['kind']): boolean {
  return kind === 'service' || kind === 'start';
}
