/**
 * Three to five lab hosts with supervised real daemons. Each node is the home of one service, and all witnesses write to
 * one log.
 */
import { chmod, cp, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { StatusDocument } from '#src/api/types/status.ts';
import { getStatus } from '#test/lab/control.ts';
import { createLab, type Lab } from '#test/lab/lab.ts';
import {
  failoverDomain,
  lastOutput,
  PASSWORD,
  picketd,
  SOCKET,
  supervised,
  writeCluster,
  writeKey,
} from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';
import { overlaps, type Run, readRuns, runningNow } from './witnessed.ts';

/** Short enough that even 30 % packet loss never silences a link for warntime. */
const KEEPALIVE_MS = 100;
const WARNTIME_MS = 2_000;
/** Well above the delays that a loaded machine causes. */
export const DEADTIME_MS = 3_000;
const TIMEOUT_MS = 60_000;
const POLL_MS = 100;

export interface Members {
  readonly lab: Lab;
  /** n1 .. */
  readonly nodes: readonly string[];
  /** s1, s2 and so on. Each prefers the node with the same number. */
  readonly services: readonly string[];
  status(node: string): Promise<StatusDocument>;
  /** The coordinator of the view of `node`. */
  coordinator(node?: string): Promise<string>;
  runs(): Promise<readonly Run[]>;
  /** SERVICE -> `NODE PID`, according to the witnesses. */
  running(): Promise<ReadonlyMap<string, string>>;
  /** Like `running`, but waits until every service runs, because a witness that stalls appears to have stopped. */
  allRunning(): Promise<ReadonlyMap<string, string>>;
  /** Resolves when these nodes form one quorate view and run all services, as confirmed by the witnesses. */
  carriedBy(nodes: readonly string[]): Promise<void>;
  /** Resolves when all nodes are members of one view and every service runs at home. */
  settled(): Promise<void>;
  /** The nodes whose BMC received a power-off command at or after `since` (ms since 1970). */
  fencedSince(since: number): Promise<readonly string[]>;
  /** Signals only the daemon, so its services keep running. */
  signal(node: string, name: 'KILL' | 'TERM' | 'STOP' | 'CONT'): Promise<void>;
  /** Sets whether the supervisor restarts the daemon after it exits. Every boot resets this to true. */
  setRestart(node: string, restart: boolean): Promise<void>;
  /** The exit codes of the node's daemons: `0` for a normal exit, `137` for SIGKILL. */
  ends(node: string): Promise<readonly string[]>;
  /** The end of the daemons' logs, for failure messages. */
  logs(): Promise<string>;
  destroy(): Promise<void>;
}

/** Every service prefers its home node, then the following nodes, and fails back when it can. */
function rmXml(nodes: readonly string[], command: (service: string) => string): string {
  const domains = nodes.map((home, index) =>
    failoverDomain(`at-${home}`, [...nodes.slice(index), ...nodes.slice(0, index)]),
  );
  const services = nodes.map((home, index) => {
    const name = `s${index + 1}`;
    return `<service name="${name}" domain="at-${home}"><process name="${name}" command="${command(name)}"/></service>`;
  });
  return `  <rm auto_failback="on" failback_delay="500ms">
    <failoverdomains>${domains.join('\n      ')}</failoverdomains>
    ${services.join('\n    ')}
  </rm>`;
}

async function install(lab: Lab, deadtime: number): Promise<void> {
  const { shared, nodes } = lab;
  await writeKey(lab);
  await cp(join(import.meta.dirname, 'witness.py'), `${shared}/witness.py`);
  await chmod(`${shared}/witness.py`, 0o755);
  await writeFile(`${shared}/witnessed.log`, '');
  await writeCluster(lab, {
    name: 'members',
    timing: {
      keepalive: `${KEEPALIVE_MS}ms`,
      warntime: `${WARNTIME_MS}ms`,
      deadtime: `${deadtime}ms`,
      initdead: '30s',
    },
    rm: rmXml(nodes, (service) => `exec ${shared}/witness.py ${service} ${shared}/witnessed.log`),
    // A fence with an unresponsive BMC is retried soon.
    fence: { power_timeout: '5' },
  });
  for (const node of nodes) {
    await lab.install(node, supervised(picketd(lab, node)));
  }
}

/** Builds the lab and boots all nodes. Use `settled` to wait for the cluster. `deadtime` is in ms. */
export async function bootMembers(count: number, deadtime: number): Promise<Members> {
  const nodes = Array.from({ length: count }, (_, index) => `n${index + 1}`);
  const lab = await createLab({ nodes, password: PASSWORD });
  try {
    await install(lab, deadtime);
    await Promise.all(nodes.map((node) => lab.boot(node)));
  } catch (error) {
    await lab.destroy();
    throw error;
  }
  return assemble(lab);
}

function assemble(lab: Lab): Members {
  const { nodes } = lab;
  const services = nodes.map((_, index) => `s${index + 1}`);
  const home = (service: string): string => `n${service.slice(1)}`;
  const status = async (node: string): Promise<StatusDocument> => getStatus(await lab.inside(node, SOCKET));
  const runs = async (): Promise<readonly Run[]> =>
    readRuns(await readFile(`${lab.shared}/witnessed.log`, 'utf8'));
  lab.audit(async () => overlaps(await runs()));
  const running = async (): Promise<ReadonlyMap<string, string>> => runningNow(await runs());
  const known = async (): Promise<string> => {
    const seen = await Promise.all(nodes.map((node) => status(node).catch(String)));
    const short = seen.map((one) =>
      typeof one === 'string'
        ? one
        : JSON.stringify({ view: one.view, waits: one.waits, warnings: one.warnings, fences: one.fences }),
    );
    return `\n${short.join('\n')}\nrunning: ${JSON.stringify([...(await running())])}`;
  };
  /** The witnesses are checked last, because only the final placement matters. */
  const carry = (
    what: string,
    members: readonly string[],
    fits: (service: string, node: string) => boolean,
  ) =>
    until(
      what,
      async () => {
        await sleep(POLL_MS);
        const all = await Promise.all(members.map((node) => status(node).catch(() => undefined)));
        const agreed = all.every(
          (one) =>
            one?.view?.epoch === all[0]?.view?.epoch &&
            one?.view?.mayStart === true &&
            one.view.members.join() === members.join() &&
            one.services.every(({ id, state, owner }) => {
              return state === 'started' && owner !== null && fits(id.replace('service:', ''), owner);
            }),
        );
        if (!agreed) return undefined;
        const now = await running();
        const seen = services.every((service) => fits(service, now.get(service)?.split(' ')[0] ?? ''));
        return seen ? true : undefined;
      },
      TIMEOUT_MS,
      known,
    );
  const held = (node: string): Promise<string> => lab.inside(node, '/run/held');
  return {
    lab,
    nodes,
    services,
    status,
    coordinator: async (node = nodes[0] ?? '') => (await status(node)).view?.coordinator ?? '',
    runs,
    running,
    allRunning: () =>
      until(
        'every service to run',
        async () => {
          const found = await running();
          return found.size === services.length ? found : undefined;
        },
        TIMEOUT_MS,
        known,
      ),
    async carriedBy(members) {
      await carry(`${members.join(' ')} with all services`, members, (_, node) => members.includes(node));
    },
    async settled() {
      await carry('all nodes with their services', nodes, (service, node) => node === home(service));
    },
    async fencedSince(since) {
      const orders = await Promise.all(nodes.map((node) => lab.orders(node)));
      return nodes.filter((_, index) =>
        orders[index]?.some(({ at, order }) => at >= since && order === 'set power 0'),
      );
    },
    async signal(node, name) {
      const { code, stderr } = await lab.exec(node, ['sh', '-c', `kill -${name} "$(cat /run/picketd.pid)"`]);
      if (code !== 0) throw new Error(`${node}: ${stderr}`);
    },
    async setRestart(node, restart) {
      if (restart) await rm(await held(node), { force: true });
      else await writeFile(await held(node), '');
    },
    async ends(node) {
      const text = await lab.output(node);
      return [...text.matchAll(/^supervisor: picketd ended with (\d+)$/gm)].map(([, code = '']) => code);
    },
    logs: () => lastOutput(lab),
    destroy: () => lab.destroy(),
  };
}
