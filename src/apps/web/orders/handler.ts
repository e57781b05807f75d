/**
 * Accepts commands from the page, asks for confirmation where required, and keeps their results. A command continues,
 * and its result is shown, even if the browser that issued it has disconnected.
 */

import type { ControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import { ProblemError, problem } from '#src/api/problem.ts';
import type { CommandResult } from '#src/api/types/commands.ts';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { useDataWarning } from '#src/apps/cli/at-stake.ts';
import { isGood, resultLine } from '#src/apps/cli/service-command.ts';
import { commandLine } from '#src/conditions/step.ts';
import type { Clock, Millis } from '#src/host/ports.ts';
import type { OrderView } from '#src/views/web/model.ts';
import { type Order, readOrder } from '#src/views/web/orders.ts';
import { richTextOf } from '#src/views/web/rich-text.ts';
import { type Question, questionFor } from './questions.ts';

export interface CommandHandler {
  /**
   * Starts the command and returns undefined, or returns a question that must be answered first. `answer` is the typed
   * node name, or any text for a plain confirmation. Rejects with ProblemError, and with ControlError if picketd does
   * not respond.
   */
  give(args: readonly string[], answer: string | undefined, who: string): Promise<Question | undefined>;
  /** Running and recently finished commands, newest first. `events` supplies their progress messages. */
  view(events: readonly ClusterEvent[]): readonly OrderView[];
}

interface IssuedCommand extends Omit<OrderView, 'text'> {
  readonly order: Order;
  readonly since: Millis;
  readonly ended: Millis | undefined;
  readonly result: OrderView['text'];
}

/** How long the result of a command is shown. */
const SHOWN: Millis = 5 * 60_000;
/** The limit on concurrent commands, which is well above what an operator needs. */
const MAX_RUNNING = 20;

/** `changed` is called when a command starts and when it finishes. */
export function createCommandHandler(
  client: ControlClient,
  clock: Clock,
  changed: () => void,
): CommandHandler {
  let orders: readonly IssuedCommand[] = [];
  let last = 0;

  async function execute(issued: IssuedCommand, args: readonly string[]): Promise<void> {
    const outcome = await order(client, issued.order, issued.who).then(
      (result) => ({
        state: isGood(result) ? ('done' as const) : ('failed' as const),
        result: richTextOf(resultLine(result, subjectOf(issued.order), args[1] ?? ''), result.steps),
      }),
      (error: unknown) => {
        if (!(error instanceof ControlError)) throw error;
        return { state: 'failed' as const, result: [error.message] };
      },
    );
    orders = orders.map((one) => (one.id === issued.id ? { ...one, ...outcome, ended: clock.wall() } : one));
    changed();
  }

  return {
    async give(args, answer, who) {
      const read = readOrder(args);
      const line = commandLine({ command: args });
      if (read === undefined) throw new ProblemError(problem(400, `${line}: run this command in a terminal`));
      const question = await ask(client, read, line);
      if (question !== undefined && (answer === undefined || answer === '')) return question;
      if (question !== undefined && question.name !== '' && answer?.trim() !== question.name)
        throw new ProblemError(
          problem(409, `nothing was done: the name you typed does not match ${question.name}`),
        );
      if (orders.filter(({ state }) => state === 'running').length >= MAX_RUNNING)
        throw new ProblemError(
          problem(503, `${MAX_RUNNING} commands are in progress: wait for one to finish`),
        );
      const begun = { id: ++last, line, who, state: 'running', order: read, since: clock.wall() } as const;
      const issued = { ...begun, ended: undefined, result: [] };
      orders = [issued, ...orders];
      void execute(issued, args);
      changed();
      return undefined;
    },
    view(events) {
      const now = clock.wall();
      orders = orders.filter(({ ended }) => ended === undefined || now - ended < SHOWN);
      return orders.map(({ id, line, who, state, result, order: what, since }) => {
        const subject = subjectOf(what);
        const latestEvent = events.findLast((event) => event.service === subject || event.node === subject);
        const text =
          state === 'running' && latestEvent !== undefined && latestEvent.at >= since
            ? [latestEvent.message]
            : result;
        return { id, line, who, state, text };
      });
    },
  };
}

async function ask(client: ControlClient, read: Order, line: string): Promise<Question | undefined> {
  if (read.kind !== 'use-data') return questionFor(read, line, await client.status());
  const { resource, node } = read;
  const { code, message, steps = [] } = await client.drbd.useData({ resource, node, who: '', dryRun: true });
  if (code !== 'SUCCESS') throw new ProblemError({ ...problem(409, message), steps });
  return { text: useDataWarning(message), name: node };
}

/** Rejects with ControlError if picketd does not respond. */
async function order(client: ControlClient, read: Order, who: string): Promise<CommandResult> {
  switch (read.kind) {
    case 'service':
      return client.service({ ...read.command, who });
    case 'restrict':
      return client.restrict({ ...read.command, who });
    case 'fence':
      return client.fence({ node: read.node, action: read.action });
    case 'fence-test':
      return client.fenceTest({ node: read.node, who });
    case 'confirm-down':
      return client.confirmDown({ ...read.command, who });
    case 'use-data':
      return client.drbd.useData({ resource: read.resource, node: read.node, who });
  }
}

/** Returns the service or node that the command applies to. */
function subjectOf(read: Order): string {
  switch (read.kind) {
    case 'service':
      return read.command.service;
    case 'restrict':
      return read.command.node ?? 'cluster';
    case 'confirm-down':
      return read.command.node;
    case 'fence':
    case 'fence-test':
    case 'use-data':
      return read.node;
  }
}
