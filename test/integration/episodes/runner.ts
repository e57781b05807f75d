/**
 * Runs the steps of a scenario on a real cluster, and repairs all faults at the end. Operator commands run in the
 * background. The result of each step is logged.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { proposedSteps } from '#src/api/types/proposed-steps.ts';
import type { Step as Proposal, StepCondition } from '#src/conditions/step.ts';
import type { Fault } from '#test/lab/faults.ts';
import type { InterfaceState, NetworkName } from '#test/lab/network.ts';
import { monotonicMs } from '../support/witnessed.ts';
import type { Cluster } from './cluster.ts';
import type { Episode } from './episode.ts';

export interface Runner {
  /** One line for each step and each result, with the seconds since the start. */
  readonly log: readonly string[];
  /** Resolves after the last step. Operator commands may still be running. */
  run(episode: Episode): Promise<void>;
  /**
   * Repairs all faults. One dead host stays down if all other hosts are up and one of them never went down, because they
   * must be able to recover without it. Resolves with the name of that host.
   */
  repair(): Promise<string | undefined>;
  /** Lifts the known restrictions that keep services from running. Returns true if there were none. */
  lift(): Promise<boolean>;
}

type Verb = (...args: readonly string[]) => Promise<void>;

export function createRunner(cluster: Cluster): Runner {
  const { lab, nodes } = cluster;
  const begun = monotonicMs();
  const log: string[] = [];
  const faults = new Map<string, readonly Fault[]>();
  /** Nodes that the scenario has powered off or crashed. */
  const felled = new Set<string>();
  const stopped = new Set<string>();
  let whole = false;
  const record = (line: string): void => {
    log.push(`${((monotonicMs() - begun) / 1_000).toFixed(2)} ${line}`);
  };

  const change = async (key: string, made: readonly Fault[] | undefined): Promise<void> => {
    if (made === undefined) faults.delete(key);
    else faults.set(key, made);
    await lab.setFaults([...faults.values()].flat());
  };
  const netsOf = (text = ''): readonly NetworkName[] => text.split('+') as NetworkName[];
  const others = (node: string): readonly string[] => lab.nodes.filter((one) => one !== node);
  const into = (node: string, text?: string): readonly Fault[] =>
    others(node).map((from) => ({ from, to: node, networks: netsOf(text) }));
  const outOf = (node: string, text?: string): readonly Fault[] =>
    others(node).map((to) => ({ from: node, to, networks: netsOf(text) }));

  const signal = async (node: string, name: string): Promise<void> => {
    await lab.exec(node, ['sh', '-c', `kill -${name} "$(cat /run/picketd.pid)"`]);
  };
  /** Starts the node's daemon if it was stopped, and resumes it if it was suspended. */
  const setAtWork = async (node: string): Promise<void> => {
    await lab.exec(node, ['rm', '-f', '/run/held']);
    await signal(node, 'CONT');
  };
  const type = async (node: string, args: readonly string[]): Promise<void> => {
    if (args[0] === 'stop') stopped.add(args[1] ?? '');
    const { code, stdout, stderr } = await cluster.picket(node, ...args);
    const answer = `${stderr}${stdout}`.trim().split('\n').at(-1) ?? '';
    record(`  ${node}: picket ${args.join(' ')}: ${code}, ${answer}`);
  };

  /** Checks the condition as an operator would, by inspecting the hosts. */
  const holds = async (condition: StepCondition | undefined): Promise<boolean> => {
    if (condition?.kind === 'node-is-off') return !(await lab.alive(condition.node));
    if (condition?.kind === 'service-is-stopped') {
      const name = condition.service.replace(/^service:/, '');
      const now = monotonicMs();
      const runs = (await cluster.runs()).filter(
        (run) => run.service === name && !run.ended && now - run.to < 1_000,
      );
      return !runs.some(({ node }) => condition.nodes.includes(node));
    }
    return condition === undefined || whole;
  };
  const follow = async (node: string, { command, on = node, condition }: Proposal): Promise<void> => {
    const known = await holds(condition);
    record(
      `  ${node} proposes: ${command.join(' ')} on ${on}${condition ? `, if ${JSON.stringify(condition)}: ${known}` : ''}`,
    );
    const [program, ...args] = command;
    if (!known || program !== 'picket') return;
    // There is no terminal for a confirmation prompt.
    const asks = ['confirm-down', 'fence'].includes(args[0] ?? '') && !args.includes('--yes');
    const typed = asks ? [...args, '--yes'] : args;
    if (condition?.kind !== 'node-is-off') return type(on, typed);
    // The node stays off until the command has finished.
    await lab.setBootDelay(condition.node, 'never');
    await lab.powerOff(condition.node);
    felled.add(condition.node);
    try {
      await type(on, typed);
    } finally {
      await lab.setBootDelay(condition.node, 0);
      await lab.boot(condition.node);
    }
  };

  const setBmc = async (node: string, state: string, seconds = 0): Promise<void> => {
    await lab.setSlow(node, state === 'late' ? { off: seconds } : state === 'slow' ? { order: seconds } : {});
    await lab.setStuck(node, state === 'stuck');
    if (state === 'silent' || state === 'refusing' || state === 'well') await lab.setReach(node, state);
  };

  const verbs: Readonly<Record<string, Verb>> = {
    // These drop a node's traffic in both directions, inbound only, and outbound only.
    cut: (node = '', nets) => change(`cut ${node} ${nets}`, [...into(node, nets), ...outOf(node, nets)]),
    deafen: (node = '', nets) => change(`deafen ${node} ${nets}`, into(node, nets)),
    mute: (node = '', nets) => change(`mute ${node} ${nets}`, outOf(node, nets)),
    part: (a = '', b = '', nets) =>
      change(`part ${a} ${b} ${nets}`, [
        { from: a, to: b, networks: netsOf(nets) },
        { from: b, to: a, networks: netsOf(nets) },
      ]),
    narrow: (node = '', bytes, nets) =>
      change(
        `narrow ${node} ${bytes} ${nets}`,
        [...into(node, nets), ...outOf(node, nets)].map((fault) => ({ ...fault, longerThan: Number(bytes) })),
      ),
    repair: (...key) => change(key.join(' '), undefined),
    unplug: async (node = '', bmc) => void (await lab.cutLinks(node, { bmc: bmc === 'bmc' })),
    plug: (node = '') => lab.heal(node),
    async interface(node = '', nets, state) {
      for (const net of netsOf(nets)) await lab.setInterface(node, net, state as InterfaceState);
    },
    async boots(seconds) {
      for (const node of nodes) await lab.setBootDelay(node, Number(seconds));
    },
    async crash(node = '') {
      felled.add(node);
      await lab.kill(node);
    },
    async 'power-off'(node = '') {
      felled.add(node);
      await lab.powerOff(node);
    },
    async reset(node = '') {
      await lab.powerOff(node);
      await lab.boot(node);
    },
    boot: (node = '') => lab.boot(node),
    bmc: (node = '', state = '', seconds = '0') => setBmc(node, state, Number(seconds)),
    kill: (node = '') => signal(node, 'KILL'),
    freeze: (node = '') => signal(node, 'STOP'),
    unfreeze: (node = '') => signal(node, 'CONT'),
    async leave(node = '') {
      await lab.exec(node, ['touch', '/run/held']);
      await signal(node, 'TERM');
    },
    join: (node = '') => setAtWork(node),
    picket: (node = '', ...args) => type(node, args),
    async push(node = '') {
      const version = (await cluster.status(node)).configVersion + 1;
      await type(node, ['config', 'push', await cluster.changedFile(version)]);
    },
    async follow(node = '', chance) {
      const proposals = proposedSteps(await cluster.status(node));
      const one = proposals[Number(chance) % proposals.length];
      if (one !== undefined) await follow(node, one);
    },
  };

  const doWithout = async (dead: string): Promise<boolean> => {
    const others = nodes.filter((node) => node !== dead);
    const alive = await Promise.all(others.map((node) => lab.alive(node)));
    const logs = await Promise.all(others.map((node) => lab.powerLog(node)));
    return !alive.includes(false) && logs.some(({ length }) => length === 1);
  };

  /** Steps that run in the background while the scenario continues. */
  const LONG = new Set(['reset', 'boot', 'picket', 'push', 'follow', 'bmc']);
  const runStep = async (what: string): Promise<void> => {
    const [word = '', ...rest] = what.split(' ');
    const verb = verbs[word];
    if (verb === undefined)
      throw new Error(`unknown step "${word}"; the steps are ${Object.keys(verbs).join(' ')}`);
    record(what);
    // A command for a dead node fails, which is an expected part of the scenario.
    const done = verb(...rest).catch((error: Error) => record(`  ${what}: ${error.message.split('\n')[0]}`));
    if (!LONG.has(word)) await done;
  };

  const lifting = new Set<string>();
  /** Uses the first node that may start services. */
  const lift = async (): Promise<boolean> => {
    for (const node of nodes) {
      const status = await cluster.status(node).catch(() => undefined);
      if (status?.view?.mayStart !== true) continue;
      const orders = [
        ...status.nodes.filter(({ standby }) => standby !== undefined).map(({ name }) => ['online', name]),
        ...status.services.filter(({ frozen }) => frozen).map(({ id }) => ['thaw', id]),
        ...status.services
          .filter(
            ({ id, state }) =>
              state === 'disabled' || (state === 'stopped' && stopped.has(id.replace('service:', ''))),
          )
          .map(({ id }) => ['enable', id]),
      ];
      for (const args of orders) {
        const order = args.join(' ');
        // The command may be slow, so it is not repeated while it is running.
        if (lifting.has(order)) continue;
        lifting.add(order);
        void type(node, args)
          .catch(() => {})
          .finally(() => lifting.delete(order));
      }
      return orders.length === 0;
    }
    return false;
  };

  return {
    log,
    async run({ steps }) {
      for (const { at, what } of steps) {
        await sleep(Math.max(0, begun + at * 1_000 - monotonicMs()));
        await runStep(what);
      }
    },
    async repair() {
      record('repairing all faults');
      faults.clear();
      await lab.setFaults([]);
      for (const node of lab.nodes) {
        await lab.setBootDelay(node, 0);
        await lab.heal(node);
        for (const net of ['lan0', 'lan1'] as const) await lab.setInterface(node, net, 'well');
      }
      await Promise.all(nodes.map((node) => setBmc(node, 'well')));
      let dead: string | undefined;
      for (const node of nodes) {
        // A power-off command may still take effect at this point.
        if (await lab.alive(node)) await setAtWork(node).catch((error: Error) => record(error.message));
        else if (dead === undefined && felled.has(node) && (await doWithout(node))) dead = node;
        else if (felled.has(node)) await lab.boot(node);
      }
      whole = true;
      if (dead !== undefined) record(`${dead} stays dead for now`);
      return dead;
    },
    lift,
  };
}
