/** Simulates the environment outside the cluster: gateways, networks and health check programs. */
import type { Millis } from '#src/base/ports.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Program } from '#src/sim/processes.ts';
import type { World } from '#src/sim/world.ts';

export interface Surroundings {
  /** Whether the cables and switches between a host and an external address are working. */
  reaches(by: number, address: string): boolean;
  /** Sets the state of a node's cable, or of the link's switch if `node` is undefined. */
  setLink(link: number, node: number | undefined, works: boolean): void;
  /** Sets the state of one ping target, or of all targets if `address` is undefined. */
  setTarget(address: string | undefined, answers: boolean): void;
  setCheck(check: string, node: number | undefined, passes: boolean): void;
  /** The host's ping and health check programs. */
  programs(node: number): readonly (readonly [string, Program])[];
}

const ANSWER_MS: Millis = 1;
const PING_TIMEOUT_MS: Millis = 1_000;

/** `world` is a getter because the programs are created before the world. */
export function createSurroundings(config: ClusterConfig, world: () => World): Surroundings {
  const silent = new Set<string>();
  const failing = new Set<string>();
  const cables = new Set<string>();
  const links = new Map<string, number | undefined>();
  const owners = new Map(
    config.nodes.flatMap(({ id, addresses }) => addresses.map(({ ip }, link) => [ip, { id, link }])),
  );

  function reaches(by: number, address: string): boolean {
    if (!links.has(address)) links.set(address, linkTo(address, config));
    const link = links.get(address);
    return link === undefined || !cables.has(`${by} ${link}`);
  }

  function answers(by: number, address: string): boolean {
    const owner = owners.get(address);
    if (owner === undefined) return !silent.has(address) && reaches(by, address);
    return world().host(owner.id).answers && world().network.passes(by, owner.id, owner.link);
  }

  function setCarrier(node: number, check: string, has: boolean): void {
    const found = config.health.find(({ name, kind }) => name === check && kind === 'carrier');
    if (found) world().bridges.override(node, found.target, { flags: has ? ['UP', 'LOWER_UP'] : ['UP'] });
  }

  return {
    reaches,
    setLink(link, node, works) {
      for (const { id } of world().hosts) {
        if (node !== undefined && id !== node) continue;
        if (works) cables.delete(`${id} ${link}`);
        else cables.add(`${id} ${link}`);
        world().network.interfaces.become(id, link, works ? 'up' : 'no-carrier');
      }
      world().network.hostChanged();
    },
    setTarget(address, does) {
      for (const target of address === undefined ? config.heartbeat.ping : [address]) {
        if (does) silent.delete(target);
        else silent.add(target);
      }
    },
    setCheck(check, node, passes) {
      for (const host of world().hosts) {
        if (node !== undefined && host.id !== node) continue;
        if (passes) failing.delete(`${host.id} ${check}`);
        else failing.add(`${host.id} ${check}`);
        setCarrier(host.id, check, passes);
      }
    },
    programs(node) {
      const ping: Program = (run) => {
        const is =
          answers(node, run.command.args.at(-1) ?? '') && !isFailing(node, run.command.args.at(-1) ?? '');
        run.after(is ? ANSWER_MS : PING_TIMEOUT_MS, () => run.exit(is ? 0 : 1));
      };
      const scripts = config.health.filter(({ kind }) => kind === 'script');
      const checkProgram =
        (check: string): Program =>
        (run) => {
          const fails = failing.has(`${node} ${check}`);
          run.after(ANSWER_MS, () => run.exit(fails ? 1 : 0, '', fails ? 'simulated failure' : ''));
        };
      return [['ping', ping], ...scripts.map(({ name, target }) => [target, checkProgram(name)] as const)];
    },
  };

  function isFailing(node: number, address: string): boolean {
    return config.health.some(
      ({ name, kind, target }) => kind === 'ping' && target === address && failing.has(`${node} ${name}`),
    );
  }
}

/**
 * Returns the index of the link that leads to an address. cluster.xml has no netmasks, so a gateway or fence device is
 * assigned to the link with the longest common prefix, provided that it covers half of the address. Otherwise the
 * result is undefined, and the address is on a separate network that is never cut.
 */
export function linkTo(address: string, { nodes }: Pick<ClusterConfig, 'nodes'>): number | undefined {
  const wanted = bits(address);
  if (wanted === undefined) return undefined;
  const [first] = nodes;
  const alike = (first?.addresses ?? []).map((_, link) =>
    Math.max(...nodes.map(({ addresses }) => common(wanted, bits(addresses[link]?.ip ?? '')))),
  );
  const most = Math.max(...alike);
  const best = alike.flatMap((count, link) => (count === most ? [link] : []));
  return most >= wanted.length / 2 && best.length === 1 ? best[0] : undefined;
}

function common(a: string, b: string | undefined): number {
  if (b === undefined || a.length !== b.length) return 0;
  let count = 0;
  while (count < a.length && a[count] === b[count]) count += 1;
  return count;
}

/** Returns the address as a bit string, or undefined for a host name. */
function bits(address: string): string | undefined {
  const parts = address.split('.');
  if (parts.length === 4 && parts.every((part) => /^\d{1,3}$/.test(part)))
    return parts.map((part) => Number(part).toString(2).padStart(8, '0')).join('');
  if (!/^[\da-f:]+$/i.test(address) || !address.includes(':')) return undefined;
  const [head = '', tail] = address.split('::');
  const groups = (text: string): readonly string[] => (text === '' ? [] : text.split(':'));
  const missing = 8 - groups(head).length - groups(tail ?? '').length;
  const all =
    tail === undefined
      ? groups(head)
      : [...groups(head), ...Array<string>(Math.max(0, missing)).fill('0'), ...groups(tail)];
  return all.map((group) => Number.parseInt(group, 16).toString(2).padStart(16, '0')).join('');
}
