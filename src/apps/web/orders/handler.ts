/**
 * Accepts commands from the page, asks for confirmation where required, and keeps their results. A command continues,
 * and its result is shown, even if the browser that issued it has disconnected.
 */
import type { ControlClient } from '#src/api/client.ts';
import { ProblemError, problem, refuse } from '#src/api/problem.ts';
import type { ServiceCommand } from '#src/api/types/commands.ts';
import type { ClusterEvent, StatusDocument } from '#src/api/types/status.ts';
import { inDependencyOrder } from '#src/apps/cli/selection/dependencies.ts';
import { runSelection } from '#src/apps/cli/selection/run.ts';
import { moveOf } from '#src/apps/cli/services/command.ts';
import { CliError } from '#src/apps/cli/shared/run.ts';
import { checksum } from '#src/base/checksum.ts';
import type { Clock, Millis } from '#src/base/ports.ts';
import { commandLine } from '#src/conditions/step.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import type { OrderView, Question, RichText } from '#src/views/web/model.ts';
import { isDangerous, readOrder } from '#src/views/web/orders.ts';
import { choice } from '#src/views/web/rich-text.ts';
import { cancels, continues, execute, type Outcome, outcomeOf, subjectOf } from './execute.ts';
import { aboutSelection, questionFor, type ResolvedOrder } from './questions.ts';

export interface CommandRequest {
  readonly args: readonly string[];
  /** Runs the command once for each of these services, which is appended to `args`. */
  readonly services: readonly string[] | undefined;
  /** The typed node name, or any text for a plain confirmation. */
  readonly answer: string | undefined;
  /** The digest of the question that was answered. */
  readonly digest: string | undefined;
  readonly who: string;
  /** Called with the command line when the command begins. */
  readonly started: (line: string) => void;
}

export interface CommandHandler {
  /**
   * Starts the command and returns undefined, or returns a question that must be answered first. Rejects with
   * ProblemError, and with ControlError if picketd does not respond.
   */
  give(request: CommandRequest): Promise<Question | undefined>;
  /** Drops the services of a selection for which the command has not begun. Throws ProblemError if the ID is unknown. */
  cancel(id: number): void;
  /** Running and recently finished commands, newest first. `events` supplies their progress messages. */
  view(events: readonly ClusterEvent[]): readonly OrderView[];
}

interface Step {
  readonly line: string;
  readonly order: ResolvedOrder;
}

interface Job extends Pick<OrderView, 'id' | 'line' | 'who'> {
  readonly steps: readonly Step[];
  readonly since: Millis;
  readonly outcomes: (Outcome & { readonly canceled: boolean })[];
  /** The commands of a selection that have not begun. */
  readonly queue: ServiceCommand[];
  ended?: Millis;
}

/** How long the result of a command is shown. */
const SHOWN: Millis = 5 * 60_000;
/** The limit on concurrent commands, which is well above what an operator needs. */
const MAX_RUNNING = 20;

/** `configured` returns the services in the active cluster.xml. `changed` is called when a command starts, advances or finishes. */
export function createCommandHandler(
  client: ControlClient,
  clock: Clock,
  configured: () => readonly ServiceConfig[],
  changed: () => void,
): CommandHandler {
  let jobs: readonly Job[] = [];
  let last = 0;

  /** Whether a later command from the page has canceled this step, which the daemon reports like any other failure. */
  function wasCanceled({ id }: Job, order: ResolvedOrder): boolean {
    const later = jobs.flatMap((job) => (job.id > id ? job.steps : []));
    return later.some((step) => cancels(step.order, order));
  }

  async function run(job: Job, status: StatusDocument): Promise<void> {
    const { steps, queue, who } = job;
    const record = (order: ResolvedOrder, outcome: Outcome): void => {
      job.outcomes.push({ ...outcome, canceled: !outcome.ok && wasCanceled(job, order) });
      changed();
    };
    const [only, second] = steps;
    if (only !== undefined && second === undefined)
      record(only.order, await execute(client, only.order, who));
    else {
      queue.push(...steps.flatMap((step) => commandOf(step) ?? []).map((command) => ({ ...command, who })));
      await runSelection(client, clock, { queue, services: configured(), status }, (command, result) => {
        const order = { kind: 'service', command } as const;
        record(order, outcomeOf(order, result));
      });
    }
    job.ended = clock.wall();
    changed();
  }

  async function ask(steps: readonly Step[], status: StatusDocument): Promise<Question | undefined> {
    const [only, second] = steps;
    const commands = steps.flatMap((step) => commandOf(step) ?? []);
    const question =
      only !== undefined && second === undefined
        ? await questionFor(only.order, only.line, status, client, configured())
        : { text: await aboutSelection(commands, status, client, configured()), name: '' };
    const isRisky = steps.some(({ order }) => isDangerous(order));
    return question && { ...question, ...(isRisky && { dangerous: true }) };
  }

  return {
    async give({ args, services, answer, digest, who, started }) {
      const lines = services?.map((service) => [...args, service]) ?? [args];
      const status = await client.status();
      const steps = inDependencyOrder(
        await Promise.all(lines.map((command) => readStep(command, status, client))),
        commandOf,
        configured(),
      );
      if (services !== undefined && steps.some(({ order }) => order.kind !== 'service'))
        refuse(400, 'only service commands can be run for a selection');
      const question = await ask(steps, status);
      // The cost of `use-data` contains an age, which changes while the operator reads it.
      const plan = steps[0]?.order.kind === 'use-data' ? '' : question?.text;
      const current = checksum(JSON.stringify([plan, steps.map(({ line }) => line)]));
      if (question !== undefined && (!answer || (digest ?? current) !== current))
        return { ...question, digest: current };
      if (question !== undefined && question.name !== '' && answer?.trim() !== question.name)
        refuse(409, `nothing was done: the name you typed does not match ${question.name}`);
      if (jobs.filter(({ ended }) => ended === undefined).length >= MAX_RUNNING)
        refuse(503, `${MAX_RUNNING} commands are in progress: wait for one to finish`);
      const line =
        steps.length === 1
          ? commandLine({ command: lines.flat() })
          : `${commandLine({ command: args })} (${steps.length} services)`;
      const job: Job = { id: ++last, line, who, steps, since: clock.wall(), outcomes: [], queue: [] };
      jobs = [job, ...jobs];
      started(commandLine({ command: [...args, ...(services ?? [])] }));
      void run(job, status);
      changed();
      return undefined;
    },
    cancel(id) {
      const job = jobs.find((one) => one.id === id);
      if (job === undefined) refuse(404, 'no such command is in progress');
      job.queue.length = 0;
      changed();
    },
    view(events) {
      const now = clock.wall();
      jobs = jobs.filter(({ ended }) => ended === undefined || now - ended < SHOWN);
      return jobs.map((job) => {
        const { id, line, who, queue } = job;
        const state = stateOf(job);
        // Only the coordinator's status reports a rebalance, so the button must not depend on that.
        const isRebalancing = state === 'running' && job.steps[0]?.order.kind === 'rebalance';
        const action = isRebalancing && { action: choice('Cancel queue', 'rebalance', '--cancel') };
        return { id, line, who, state, queued: queue.length, text: progressOf(job, events), ...action };
      });
    },
  };
}

async function readStep(
  command: readonly string[],
  status: StatusDocument,
  client: ControlClient,
): Promise<Step> {
  const order = readOrder(command);
  const line = commandLine({ command });
  if (order === undefined) refuse(400, `${line}: run this command in a terminal`);
  if (order.kind === 'rebalance') return { line, order: { ...order, plan: await client.plans.rebalance() } };
  if (order.kind !== 'move') return { line, order };
  try {
    const { verb, service, node } = moveOf(status, order.service, order.node);
    return {
      line: commandLine({ command: ['picket', verb, service, ...(node === undefined ? [] : [node])] }),
      order: { kind: 'service', command: { verb, service, ...(node !== undefined && { node }) } },
    };
  } catch (error) {
    throw error instanceof CliError ? new ProblemError(problem(409, error.message)) : error;
  }
}

function commandOf({ order }: Step): ServiceCommand | undefined {
  return order.kind === 'service' ? order.command : undefined;
}

function stateOf({ steps, outcomes, ended }: Job): OrderView['state'] {
  if (ended === undefined) return 'running';
  if (outcomes.some(({ ok, canceled }) => !ok && !canceled)) return 'failed';
  if (outcomes.length < steps.length || outcomes.some(({ canceled }) => canceled)) return 'canceled';
  return steps.some(({ order }) => continues(order)) ? 'started' : 'done';
}

function progressOf({ steps, outcomes, since }: Job, events: readonly ClusterEvent[]): RichText {
  const [only, second] = steps;
  if (only === undefined || second !== undefined) {
    const failures = outcomes.filter(({ ok }) => !ok);
    const summary = `${outcomes.length - failures.length} of ${steps.length} succeeded`;
    return [summary, ...failures.flatMap(({ text }) => ['\n', ...text])];
  }
  const subject = subjectOf(only.order);
  const latest = events.findLast(({ service, node }) => service === subject || node === subject);
  return outcomes[0]?.text ?? (latest !== undefined && latest.at >= since ? [latest.message] : []);
}
