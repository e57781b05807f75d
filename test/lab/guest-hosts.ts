/** Two lab hosts with libvirt, real daemons that manage guests, and a watch that records where each guest runs. */

import { type ControlClient, createControlClient } from '#src/api/client.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { type Events, followEvents, getStatus } from './control.ts';
import { installDrbd, type LabDrbd, picketHandlers } from './drbd.ts';
import type { ConsoleLine, GuestOptions } from './guest/guest.ts';
import { type GuestWatch, watchGuests } from './guest-watch.ts';
import { PICKET_HOME } from './install.ts';
import { createLab, type Lab, type LabOptions } from './lab.ts';
import { type Guest, installLibvirt, type LibvirtHosts } from './libvirt.ts';
import {
  failoverDomain,
  type LabCluster,
  lastOutput,
  PASSWORD,
  picketd,
  SOCKET,
  writeCluster,
  writeKey,
} from './picket.ts';
import type { RunResult } from './run.ts';
import { until } from './until.ts';

export interface GuestPlan extends GuestOptions {
  /** The preferred node. The guest does not fail back by default. */
  readonly home: string;
  /** Additional attributes of its <vm>. */
  readonly attributes?: Readonly<Record<string, string>>;
  /** Child elements of its <vm>. */
  readonly elements?: string;
  /** Its disk is a DRBD resource of its name, which belongs to the same service. */
  readonly drbd?: boolean;
}

export interface GuestHosts {
  readonly lab: Lab;
  readonly libvirt: LibvirtHosts;
  /** Only with a guest on DRBD. */
  readonly drbd: LabDrbd;
  readonly watch: GuestWatch;
  guest(name: string): Guest;
  /** Powers the node on and follows the events of this boot. */
  boot(node: string): Promise<Events>;
  /** The events of the node's last daemon. */
  events(node: string): Events;
  status(node: string): Promise<StatusDocument>;
  /** The daemon of that node, as clients reach it; until the node dies. */
  control(node: string): Promise<ControlClient>;
  /** Kills only the daemon and restarts it immediately, as systemd would. Its guests keep running. */
  crashDaemon(node: string): Promise<void>;
  /** Runs `picket` on the node. */
  picket(node: string, ...args: readonly string[]): Promise<RunResult>;
  /** Resolves with the output of `picket status` on the node as soon as it matches. */
  statusShows(node: string, pattern: RegExp, within?: number): Promise<string>;
  /** Resolves when the guest is reported as started on that node, or on any node. */
  started(name: string, on?: string, within?: number): Promise<void>;
  /** Resolves when both nodes are members of a confirmed view. */
  together(): Promise<void>;
  /** Rejects if the hosts or the guests show that a guest ran twice, or that its counter decreased. */
  neverTwice(): Promise<void>;
  /** How often the guest has booted. */
  boots(name: string): Promise<number>;
  /** The daemons' logs, for failure messages. */
  logs(): Promise<string>;
  destroy(): Promise<void>;
}

const NODES = ['n1', 'n2'] as const;

/** The lab's hosts reach each other's libvirt by TCP. */
function vmElement(
  name: string,
  xmlFile: string,
  { home, attributes = {}, elements = '', drbd = false }: GuestPlan,
): string {
  const domain = `at-${home}`;
  const own = drbd ? {} : { domain };
  const all = { name, ...own, xmlfile: xmlFile, migrate_transport: 'tcp', ...attributes };
  const text = Object.entries(all).map(([key, value]) => `${key}="${value}"`);
  const vm = `<vm ${text.join(' ')}>${elements}</vm>`;
  if (!drbd) return vm;
  // As `picket guest add --disk-drbd` writes it.
  return `<service name="${name}" domain="${domain}"><drbd name="${name}" resource="${name}"/>${vm}</service>`;
}

function rmContent(vms: readonly string[]): string {
  const domains = NODES.map((home) =>
    failoverDomain(`at-${home}`, [home, ...NODES.filter((node) => node !== home)]),
  );
  return `
    <failoverdomains>${domains.join('\n      ')}</failoverdomains>
    ${vms.join('\n    ')}
  `;
}

/** Runs the daemon of that node in place of the shell. */
const daemonScript = (lab: Lab, node: string, home?: string): string =>
  `echo $$ >/run/picketd.pid\nexec ${picketd(lab, node, home)}\n`;

export interface GuestHostsOptions {
  /** Attributes of <rm>. */
  readonly rm?: string;
  /** Returns further elements for <rm>. */
  readonly services?: (lab: Lab) => string;
  /** The directory of another installation. */
  readonly picket?: string;
  /** The default suits benchmarks on an idle machine. Tests need more, such as `DEADTIME`. */
  readonly deadtime?: string;
  readonly hardware?: LabOptions;
  /** The root file system that provides libvirt and QEMU. The default is this machine's. */
  readonly libvirtRoot?: string;
  /** Replaces these parts of cluster.xml. */
  readonly cluster?: Partial<LabCluster>;
  /** Writes cluster.xml and the key instead of the fixture. `services` is the content of <rm>. */
  readonly configure?: (lab: Lab, services: string) => Promise<void>;
  /** Replaces the script that starts the daemon at boot. */
  readonly daemon?: typeof daemonScript;
}

/** Boots both nodes and waits until every guest runs at home. */
export async function createGuestHosts(
  plans: Readonly<Record<string, GuestPlan>>,
  {
    rm = '',
    services,
    picket,
    deadtime = '2s',
    hardware,
    libvirtRoot,
    cluster,
    configure,
    daemon = daemonScript,
  }: GuestHostsOptions = {},
): Promise<GuestHosts> {
  const lab = await createLab({ nodes: NODES, password: PASSWORD, ...hardware });
  let drbd: LabDrbd | undefined;
  try {
    const libvirt = await installLibvirt(lab, libvirtRoot);
    const guests = new Map<string, Guest>();
    for (const [name, plan] of Object.entries(plans)) guests.set(name, await libvirt.addGuest(name, plan));
    const replicated = [...guests.keys()].filter((name) => plans[name]?.drbd === true);
    if (replicated.length > 0) drbd = await installDrbd(lab, picketHandlers(picket));
    for (const name of replicated) await drbd?.addResource(name);
    const content = rmContent([
      ...[...guests].map(([name, { xmlFile }]) => vmElement(name, xmlFile, plans[name] as GuestPlan)),
      services?.(lab) ?? '',
    ]);
    if (configure === undefined) {
      await writeKey(lab);
      await writeCluster(lab, {
        name: 'guests',
        timing: { keepalive: '200ms', warntime: '1s', deadtime, initdead: '20s' },
        // These tests never fence a node that could fence back.
        fenceDaemon: '<fence_daemon fence_delay="0" fence_loop_limit="0"/>',
        fence: { agent: 'fence_ipmi' },
        rm: `  <rm ${rm}>${content}</rm>`,
        ...cluster,
      });
    } else await configure(lab, content);
    for (const node of lab.nodes)
      await lab.install(node, `${drbd?.boot(node) ?? ''}\n${daemon(lab, node, picket)}`);
    const hosts = assemble(lab, libvirt, guests, drbd);
    await Promise.all(lab.nodes.map((node) => hosts.boot(node)));
    lab.audit(() => hosts.neverTwice().then(() => []));
    await hosts.together();
    for (const [name, { home }] of Object.entries(plans)) {
      await hosts.started(name, home);
      await hosts.watch.seenOn(name, home);
    }
    // `neverTwice` requires this, and a test may kill a host immediately.
    await until('the watch to reach both hosts', () => hosts.watch.rounds() > 0 || undefined);
    return hosts;
  } catch (error) {
    console.error(await lastOutput(lab));
    await drbd?.close();
    await lab.destroy();
    throw error;
  }
}

function assemble(
  lab: Lab,
  libvirt: LibvirtHosts,
  guests: ReadonlyMap<string, Guest>,
  drbd: LabDrbd | undefined,
): GuestHosts {
  const watch = watchGuests(lab);
  const followed = new Map<string, Events>();
  const guest = (name: string): Guest => {
    const found = guests.get(name);
    if (found === undefined) throw new Error(`no guest ${name}`);
    return found;
  };
  const follow = async (node: string): Promise<Events> => {
    followed.get(node)?.close();
    const events = followEvents(await lab.inside(node, SOCKET), lab.disk(node));
    followed.set(node, events);
    return events;
  };
  const status = async (node: string): Promise<StatusDocument> => getStatus(await lab.inside(node, SOCKET));
  const living = async (): Promise<string> => {
    for (const node of lab.nodes) if (await lab.alive(node)) return node;
    throw new Error('no node is on');
  };
  const picket: GuestHosts['picket'] = (node, ...args) =>
    lab.exec(node, [`${PICKET_HOME}/bin/picket`, '--socket', SOCKET, ...args], {
      timeout: 120_000,
    });
  return {
    lab,
    libvirt,
    get drbd() {
      if (drbd === undefined) throw new Error('no guest is on DRBD');
      return drbd;
    },
    watch,
    guest,
    async boot(node) {
      await lab.boot(node);
      return await follow(node);
    },
    events(node) {
      const found = followed.get(node);
      if (found === undefined) throw new Error(`${node} was never on`);
      return found;
    },
    status,
    async crashDaemon(node) {
      const again = `kill -KILL $(cat /run/picketd.pid) 2>/dev/null; setsid sh -c "$0" >>"$1" 2>&1 </dev/null &`;
      const command = ['sh', '-c', again, daemonScript(lab, node), `${lab.directory}/nodes/${node}/rc.log`];
      const { code, stderr } = await lab.exec(node, command);
      if (code !== 0 || stderr !== '') throw new Error(`${node}: ${stderr}`);
      await follow(node);
    },
    control: async (node) => createControlClient(await lab.inside(node, SOCKET)),
    picket,
    async statusShows(node, pattern, within) {
      let last = '';
      const check = async (): Promise<string | undefined> => {
        last = (await picket(node, 'status')).stdout;
        return pattern.test(last) ? last : undefined;
      };
      return await until(`status of ${node} with ${pattern}`, check, within, () => last);
    },
    async started(name, on, within = 60_000) {
      let last: unknown;
      await until(
        `${name} started${on === undefined ? '' : ` on ${on}`}`,
        async () => {
          const { services } = await status(on ?? (await living())).catch(() => ({ services: [] }));
          const found = services.find(({ id }) => id === `vm:${name}` || id === `service:${name}`);
          last = found;
          return found?.state === 'started' && (on ?? found.owner) === found.owner ? true : undefined;
        },
        within,
        () => JSON.stringify(last),
        50,
      );
    },
    async together() {
      for (const node of lab.nodes) {
        await until(
          `both as members, by ${node}`,
          async () => {
            const { view } = await status(node).catch(() => ({ view: null }));
            return view?.members.length === 2 ? true : undefined;
          },
          60_000,
          undefined,
          50,
        );
      }
    },
    async neverTwice() {
      const wrong = [...watch.doubles];
      if (watch.rounds() === 0) wrong.push('nobody was ever asked');
      wrong.push(...(drbd?.splits ?? []));
      for (const one of guests.values()) wrong.push(...brokenCounts(one.name, await one.console()));
      if (wrong.length > 0) throw new Error(`a guest ran twice:\n${wrong.join('\n')}`);
    },
    boots: async (name) => (await guest(name).console()).filter(({ word }) => word === 'UP').length,
    logs: () => lastOutput(lab),
    async destroy() {
      for (const events of followed.values()) events.close();
      await watch.stop();
      await drbd?.close();
      await lab.destroy();
    },
  };
}

/** Finds evidence of a second copy on a guest's console: a split-brain report, or an impossible count. */
export function brokenCounts(name: string, lines: readonly ConsoleLine[]): readonly string[] {
  let last = 0;
  return lines.flatMap(({ word, count }) => {
    const back = word === 'TICK' && count <= last;
    if (word === 'TICK') last = count;
    if (word === 'SPLIT-BRAIN' || word === 'IO-ERROR') return [`${name}: ${word} ${count}`];
    return back ? [`${name}: counts back to ${count}`] : [];
  });
}
