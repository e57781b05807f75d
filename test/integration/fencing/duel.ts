/**
 * Repeated fence races between two nodes. Each round places the services and cuts the heartbeats. One node is fenced and
 * the survivor runs everything. Then the network recovers and the loser rejoins. The outcome is read from the lab and the
 * witnesses, not from Picket.
 */

import { chmod, cp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createControlClient } from '#src/api/client.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { getStatus } from '#test/lab/control.ts';
import { partition } from '#test/lab/faults.ts';
import { bootScript, IPMI_DEVICE } from '#test/lab/initialized.ts';
import { createLab, type Lab, type LabOptions } from '#test/lab/lab.ts';
import {
  type LabCluster,
  lastOutput,
  PASSWORD,
  picketd,
  SOCKET,
  writeCluster,
  writeKey,
} from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';
import { withContext } from '#test/runner/deadline.ts';
import { thorough } from '#test/runner/full-length.ts';
import { overlaps, type Run, readRuns } from '../support/witnessed.ts';

export type Owners = Readonly<Record<'a' | 'b', string>>;

export interface Cut {
  /** The node whose packets are dropped first. If undefined, both directions fail simultaneously. */
  readonly first?: string;
  /** How much earlier, ms. */
  readonly by?: number;
}

export interface Outcome {
  readonly survivor: string;
  readonly loser: string;
}

export interface Duel {
  readonly lab: Lab;
  /** Relocates the services. Resolves when both nodes report them as running on these owners. */
  place(owners: Owners): Promise<void>;
  /**
   * Cuts the links, and resolves when one node is off and its peer runs both services. The loser has been powered on again,
   * but does not boot. Rejects with the daemons' output after a minute.
   */
  cut(how: Cut): Promise<Outcome>;
  /** Restores the network and boots the loser. Resolves when both nodes are members. */
  heal(outcome: Outcome): Promise<void>;
  /** Resolves when both are members, and everything runs. */
  together(): Promise<void>;
  /** Resolves when this node runs both services. */
  takenOverBy(node: string): Promise<void>;
  runs(): Promise<readonly Run[]>;
  logs(): Promise<string>;
  destroy(): Promise<void>;
}

type Fencing = Pick<LabCluster, 'fence' | 'fenceDaemon'> & { readonly bmcTimer?: boolean };

const TIMEOUT_MS = 60_000;
/** The polling interval, which keeps the test from loading the daemons. */
const POLL_MS = 50;
const SERVICES = ['a', 'b'] as const;

/** Builds the lab, boots both nodes, and resolves when they are members. Cleans up on failure. */
export async function createDuel(fencing: Fencing, bmcs: Pick<LabOptions, 'protocols'> = {}): Promise<Duel> {
  const options = { ...bmcs, ...(fencing.bmcTimer && { smallBmc: {} }) };
  return startDuel(options, (lab, services) => install(lab, services, fencing));
}

/** Like `createDuel`, but `configure` writes the cluster's files and boot scripts. It gets the contents of <rm>. */
export async function startDuel(
  options: LabOptions,
  configure: (lab: Lab, services: string) => Promise<void>,
): Promise<Duel> {
  const lab = await createLab({ password: PASSWORD, ...options });
  try {
    await configure(lab, await witnessedServices(lab));
    const duel = assemble(lab);
    lab.audit(async () => overlaps(await duel.runs()));
    await Promise.all(lab.nodes.map((node) => lab.boot(node)));
    await together(lab);
    return duel;
  } catch (error) {
    const output = await lastOutput(lab);
    await lab.destroy();
    throw withContext(output, error);
  }
}

async function witnessedServices({ shared }: Lab): Promise<string> {
  await cp(join(import.meta.dirname, '../support/witness.py'), `${shared}/witness.py`);
  await chmod(`${shared}/witness.py`, 0o755);
  await writeFile(`${shared}/witnessed.log`, '');
  const services = SERVICES.map((name) => {
    const process = `<process name="${name}" command="exec ${shared}/witness.py ${name} ${shared}/witnessed.log"/>`;
    return `    <service name="${name}" priority="5">${process}</service>`;
  });
  return services.join('\n');
}

async function install(lab: Lab, services: string, { bmcTimer, ...fencing }: Fencing): Promise<void> {
  const timer = bmcTimer ? `<bmc_timer device="${IPMI_DEVICE}"/>` : '';
  await writeKey(lab);
  await writeCluster(lab, {
    name: 'duel',
    // The short deadtime saves time in a thorough run, but a stall would cause an unplanned fence in a normal one.
    timing: { keepalive: '200ms', warntime: '700ms', deadtime: thorough ? '1500ms' : '4s', initdead: '20s' },
    rm: `  ${timer}<rm auto_failback="off">\n${services}\n  </rm>`,
    ...fencing,
  });
  for (const node of lab.nodes)
    await lab.install(node, bmcTimer ? bootScript(lab, node) : `exec ${picketd(lab, node)}\n`);
}

const statusOf = async (lab: Lab, node: string): Promise<StatusDocument | undefined> => {
  try {
    return await getStatus(await lab.inside(node, SOCKET));
  } catch {
    return undefined; // The daemon is not running.
  }
};

/** Resolves when the status of each of these nodes matches. */
async function agreed(
  lab: Lab,
  what: string,
  nodes: readonly string[],
  fits: (status: StatusDocument) => boolean,
): Promise<void> {
  const seen = new Map<string, StatusDocument | undefined>();
  await until(
    what,
    async () => {
      for (const node of nodes) {
        const status = await statusOf(lab, node);
        seen.set(node, status);
        if (status === undefined || !fits(status)) {
          await sleep(POLL_MS);
          return undefined;
        }
      }
      return true;
    },
    TIMEOUT_MS,
    async () => `${JSON.stringify([...seen])}\n${await lastOutput(lab)}`,
  );
}

async function together(lab: Lab): Promise<void> {
  await agreed(lab, 'both as members', lab.nodes, ({ view, services }) => {
    const whole = view?.mayStart === true && view.members.length === lab.nodes.length;
    return whole && services.every(({ state }) => state === 'started');
  });
}

function runsBoth(owner: string): (status: StatusDocument) => boolean {
  return ({ services }) => services.every((one) => one.state === 'started' && one.owner === owner);
}

function assemble(lab: Lab): Duel {
  const { nodes } = lab;
  const dead = async (): Promise<readonly string[]> => {
    const alive = await Promise.all(nodes.map((node) => lab.alive(node)));
    return nodes.filter((_, index) => alive[index] === false);
  };
  return {
    lab,
    async place(owners) {
      const client = createControlClient(await lab.inside('n1', SOCKET));
      for (const { id, owner } of (await client.status()).services) {
        const wanted = owners[id.replace('service:', '') as keyof Owners];
        if (owner === wanted) continue;
        const { code, message } = await client.service({ verb: 'relocate', service: id, node: wanted });
        // On a loaded machine a member may be missed briefly, but the relocation continues.
        if (code !== 'SUCCESS' && code !== 'AGAIN') throw new Error(`${id} to ${wanted}: ${message}`);
      }
      await agreed(lab, JSON.stringify(owners), nodes, ({ services }) =>
        services.every(
          ({ id, state, owner }) =>
            state === 'started' && owner === owners[id.replace('service:', '') as keyof Owners],
        ),
      );
    },
    async cut({ first, by = 0 }) {
      for (const node of nodes) await lab.setBootDelay(node, 'never');
      const at = Date.now();
      if (first !== undefined) {
        await lab.setFaults(nodes.filter((to) => to !== first).map((to) => ({ from: first, to })));
        await sleep(by);
      }
      await lab.setFaults(partition(...nodes.map((node) => [node])));
      const [loser = '', another] = await until(
        'one node to be fenced',
        async () => {
          const gone = await dead();
          return gone.length > 0 ? gone : undefined;
        },
        TIMEOUT_MS,
        () => lastOutput(lab),
      );
      const survivor = nodes.find((node) => node !== loser) ?? '';
      if (another !== undefined) throw new Error('both are off');
      await agreed(lab, `all on ${survivor}`, [survivor], runsBoth(survivor)).catch(
        async (cause: unknown) => {
          throw (await dead()).length === 2 ? new Error('both are off', { cause }) : cause;
        },
      );
      await until(
        `the power-on command for ${loser}`,
        async () => {
          const orders = await lab.orders(loser);
          return orders.some((one) => one.at >= at && one.order === 'set power 1') ? true : undefined;
        },
        TIMEOUT_MS,
        () => lastOutput(lab),
      );
      return { survivor, loser };
    },
    async heal({ loser }) {
      await lab.setFaults([]);
      for (const node of nodes) await lab.setBootDelay(node, 0);
      await lab.boot(loser);
      await together(lab);
    },
    together: () => together(lab),
    takenOverBy: (node) => agreed(lab, `all on ${node}`, [node], runsBoth(node)),
    runs: async () => readRuns(await readFile(`${lab.shared}/witnessed.log`, 'utf8')),
    logs: () => lastOutput(lab, 40_000),
    destroy: () => lab.destroy(),
  };
}
