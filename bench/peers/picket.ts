/** Picket as a contender, from its package. */
import type { ClusterEvent, StatusDocument } from '#src/api/types/status.ts';
import { followEvents, getStatus } from '#test/lab/control.ts';
import { createLab, type Lab } from '#test/lab/lab.ts';
import { failoverDomain, lastOutput, picketd, SOCKET, writeCluster, writeKey } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';
import { installed } from '../lib/installed.ts';
import { SURVIVOR, VICTIM } from '../lib/services.ts';
import { timing } from '../lib/stage.ts';
import { bootAll, equipHosts, otherThan } from './hosts.ts';
import type { Contender } from './rounds.ts';

export interface PicketSetup {
  readonly name: string;
  /** The fence agent. */
  readonly agent: 'fence_ipmi' | 'fence_ipmilan';
  /** Whether the survivor has the lower fencing priority, and so goes second in the fence race. */
  readonly isLighter?: boolean;
  /** Whether the hosts feed their BMC watchdogs. This selects the small BMC, because ipmi_sim's watchdog is broken. */
  readonly feedsBmc?: boolean;
}

const WATCHDOG_MS = 60_000;
const TIMES = { keepaliveMs: 200, deadtimeMs: 1_000 };
/** The status polling interval. */
const POLL_MS = 100;

export function picketContender({
  name,
  agent,
  isLighter = false,
  feedsBmc = false,
}: PicketSetup): Contender {
  let lab: Lab | undefined;

  async function create(services: number): Promise<Lab> {
    await end();
    const home = await installed();
    const made = await createLab(feedsBmc ? { smallBmc: { watchdogMs: WATCHDOG_MS } } : {});
    lab = made;
    const watchdog = (node: string): string => (feedsBmc ? `--watchdog ${made.watchdogFile(node)}` : '');
    await equipHosts(made, (node) => `exec ${picketd(made, node, home)} ${watchdog(node)}`);
    await writeKey(made);
    await writeCluster(made, {
      name: 'bench',
      timing: timing(TIMES),
      rm: rm(services, isLighter),
      fence: { agent },
      ...(feedsBmc && { watchdogMs: WATCHDOG_MS }),
    });
    if (isLighter && !feedsBmc) await fenceEach(made, home);
    return made;
  }

  async function end(): Promise<void> {
    await lab?.destroy();
    lab = undefined;
  }

  return {
    name,
    settings: `keepalive 200 ms, deadtime 1 s, ${agent}, the survivor has the ${isLighter ? 'lower' : 'higher'} fencing priority${feedsBmc ? ', BMCs with watchdogs' : ''}`,
    async ready(services) {
      // After a takeover one node runs everything, so the cluster is reusable only if the lower priority is to survive.
      const hosts = isLighter && lab !== undefined ? lab : await create(services);
      await bootAll(hosts);
      const holder = await holderOf(hosts);
      const eventSince = (name: string, since: number): Promise<ClusterEvent> =>
        eventOf(hosts, otherThan(hosts, holder), name, since);
      return {
        lab: hosts,
        holder,
        confirmed: async (since) => (await eventSince('fence.succeeded', since)).at,
        verdict: async (since) => ({
          at: (await eventSince('peer.dead', since)).at,
          agentMs: Number((await eventSince('fence.succeeded', since)).data?.['agentMs']),
        }),
      };
    },
    end,
  };
}

/** The fence delay depends on measured fence times. Until both nodes have been fenced once, Picket assumes 5 s. */
async function fenceEach(lab: Lab, home: string): Promise<void> {
  await bootAll(lab);
  for (const node of lab.nodes) {
    await holderOf(lab);
    const { code, stderr } = await lab.exec(otherThan(lab, node), [
      `${home}/bin/picket`,
      'fence',
      '--yes',
      node,
    ]);
    if (code !== 0) throw new Error(`picket fence ${node}: ${stderr}`);
  }
}

/** Resolves with the node that runs the measured services, once both nodes are members and all services are started. */
function holderOf(lab: Lab): Promise<string> {
  const statusOf = async (node: string): Promise<StatusDocument> => getStatus(await lab.inside(node, SOCKET));
  const isSteady = ({ view, services }: StatusDocument): boolean =>
    view?.members.length === 2 && services.every(({ state }) => state === 'started');
  return until(
    'both nodes members, and all services started',
    async () => {
      const seen = await Promise.all(lab.nodes.map(statusOf)).catch(() => []);
      return seen.every(isSteady)
        ? (seen[0]?.services.find(({ id }) => id === 'service:r0')?.owner ?? undefined)
        : undefined;
    },
    60_000,
    () => lastOutput(lab, 2_000),
    POLL_MS,
  );
}

async function eventOf(lab: Lab, node: string, wanted: string, since: number): Promise<ClusterEvent> {
  const events = followEvents(await lab.inside(node, SOCKET));
  try {
    return await events.wait(wanted, ({ name, at }) => name === wanted && at >= since);
  } finally {
    events.close();
  }
}

/** Puts the measured services on the victim and, unless `isLighter`, an anchor that outweighs them on the survivor. */
function rm(count: number, isLighter: boolean): string {
  const service = (name: string, node: string, priority: number): string =>
    `<service name="${name}" domain="on-${node}" priority="${priority}"><ocf name="${name}" agent="ocf:picket:Stamp"/></service>`;
  const measured = Array.from({ length: count }, (_, index) => service(`r${index}`, VICTIM, 1));
  return `<rm auto_failback="off">
  <failoverdomains>${failoverDomain(`on-${VICTIM}`, [VICTIM, SURVIVOR])}${failoverDomain(`on-${SURVIVOR}`, [SURVIVOR, VICTIM])}</failoverdomains>
  ${[...(isLighter ? [] : [service('anchor', SURVIVOR, 2 * count + 2)]), ...measured].join('\n  ')}
</rm>`;
}
