/** What the hosts that are played meet outside of the cluster: gateways, networks and the programs of health checks. */
import type { ClusterConfig } from '#src/config/model.ts';
import type { Millis } from '#src/host/ports.ts';
import type { SimHost } from '#src/sim/host.ts';
import type { Program } from '#src/sim/processes.ts';
import type { World } from '#src/sim/world-type.ts';

export interface Surroundings {
  /** Whether packets of that host reach an address outside the cluster: its cables and the switches on the way work. */
  reaches(by: number, address: string): boolean;
  /** The cable of a node, or the switch of the link. */
  setLink(link: number, node: number | undefined, works: boolean): void;
  /** A ping target; without an address all of them. */
  setTarget(address: string | undefined, answers: boolean): void;
  setCheck(check: string, node: number | undefined, passes: boolean): void;
  /** Programs of that host: ping, and those of health checks. */
  programs(node: number): readonly (readonly [string, Program])[];
}

const ANSWER_MS: Millis = 1;
const PATIENCE_MS: Millis = 1_000;

/** `world`: asked only when something happens, as the programs are made before it. */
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

  /** Carrier as the kernel shows it: health checks read it there. */
  function show(host: SimHost, check: string): void {
    const found = config.health.find(({ name, kind }) => name === check && kind === 'carrier');
    if (found === undefined) return;
    const state = failing.has(`${host.id} ${check}`) ? '0' : '1';
    host.disk.put(`/sys/class/net/${found.target}/carrier`, new TextEncoder().encode(state));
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
        show(host, check);
      }
    },
    programs(node) {
      const ping: Program = (run) => {
        const is =
          answers(node, run.command.args.at(-1) ?? '') && !isFailing(node, run.command.args.at(-1) ?? '');
        run.after(is ? ANSWER_MS : PATIENCE_MS, () => run.exit(is ? 0 : 1));
      };
      const scripts = config.health.filter(({ kind }) => kind === 'script');
      const look =
        (check: string): Program =>
        (run) => {
          const fails = failing.has(`${node} ${check}`);
          run.after(ANSWER_MS, () => run.exit(fails ? 1 : 0, '', fails ? 'it fails, as was asked for' : ''));
        };
      return [['ping', ping], ...scripts.map(({ name, target }) => [target, look(name)] as const)];
    },
  };

  function isFailing(node: number, address: string): boolean {
    return config.health.some(
      ({ name, kind, target }) => kind === 'ping' && target === address && failing.has(`${node} ${name}`),
    );
  }
}

/**
 * Which network leads to an address. cluster.xml has no netmasks, so a gateway or fence device counts as being on the link
 * whose nodes have the most alike addresses, if they share half of it; else on a network of its own, which is never cut.
 * Index of the link; undefined for an address of another network. Pure.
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

/** The address as zeros and ones; undefined for a name. */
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
