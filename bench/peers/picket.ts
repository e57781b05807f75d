/** Picket as a contender: a new cluster for each round, so that the node that dies always carries the same. */
import { type Events, followEvents } from '#test/lab/control.ts';
import { createLab, type Lab } from '#test/lab/lab.ts';
import { failoverDomain, picketd, SOCKET, writeCluster, writeKey } from '#test/lab/picket.ts';
import { allStarted } from '../lib/failover-run.ts';
import { installed } from '../lib/installed.ts';
import { SURVIVOR, VICTIM } from '../lib/services.ts';
import { timing } from '../lib/stage.ts';
import { equipHosts } from './hosts.ts';
import type { Contender } from './rounds.ts';

export interface PicketSetup {
  readonly name: string;
  /** The fence agent. */
  readonly agent: 'fence_ipmi' | 'fence_ipmilan';
  /** Whether the survivor carries less than the node that dies, and so is the second in their race. */
  readonly isLighter?: boolean;
  /**
   * Gives the hosts other BMCs than the lab's ipmi_sim, such as ones with a watchdog: called for each new lab before its
   * nodes boot. Their `off` has to go through the lab's power, by whose log each run is checked.
   */
  readonly bmcs?: (lab: Lab) => Promise<OtherBmcs>;
}

export interface OtherBmcs {
  /** Attributes of both fence devices, over those that reach ipmi_sim. */
  readonly fence?: Readonly<Record<string, string>>;
  /** Further words for the command line of a node's picketd. */
  readonly daemon?: (node: string) => string;
  end(): Promise<void>;
}

const TIMES = { keepaliveMs: 200, deadtimeMs: 1_000 };

export function picketContender({ name, agent, isLighter = false, bmcs }: PicketSetup): Contender {
  let lab: Lab | undefined;
  let other: OtherBmcs | undefined;
  let events: Events | undefined;

  async function end(): Promise<void> {
    events?.close();
    await other?.end();
    await lab?.destroy();
    [lab, other, events] = [undefined, undefined, undefined];
  }

  return {
    name,
    settings: `keepalive 200 ms, deadtime 1 s, ${agent}, the survivor carries ${isLighter ? 'less' : 'more'}`,
    async ready(services) {
      await end();
      const home = await installed();
      const hosts = await createLab();
      lab = hosts;
      other = await bmcs?.(hosts);
      await equipHosts(hosts, (node) => `exec ${picketd(hosts, node, home)} ${other?.daemon?.(node) ?? ''}`);
      await writeKey(hosts);
      const fence = { agent, ...other?.fence };
      await writeCluster(hosts, { name: 'bench', timing: timing(TIMES), rm: rm(services, isLighter), fence });
      await Promise.all(hosts.nodes.map((node) => hosts.boot(node)));
      const heard = followEvents(await hosts.inside(SURVIVOR, SOCKET));
      events = heard;
      await allStarted(heard, services + (isLighter ? 0 : 1));
      const confirmed = async (): Promise<number> =>
        (await heard.wait('fence', (event) => event.name === 'fence.succeeded' && event.node === VICTIM)).at;
      return { lab: hosts, holder: VICTIM, confirmed };
    },
    end,
  };
}

/** The measured services on the victim; unless it is to be the lighter, one on the survivor that outweighs them all. */
function rm(count: number, isLighter: boolean): string {
  const service = (name: string, node: string, priority: number): string =>
    `<service name="${name}" domain="on-${node}" priority="${priority}"><ocf name="${name}" agent="ocf:picket:Stamp"/></service>`;
  const measured = Array.from({ length: count }, (_, index) => service(`r${index}`, VICTIM, 1));
  return `<rm auto_failback="off">
  <failoverdomains>${failoverDomain(`on-${VICTIM}`, [VICTIM, SURVIVOR])}${failoverDomain(`on-${SURVIVOR}`, [SURVIVOR, VICTIM])}</failoverdomains>
  ${[...(isLighter ? [] : [service('anchor', SURVIVOR, 2 * count + 2)]), ...measured].join('\n  ')}
</rm>`;
}
