/** The operator commands that a service accepts in each state (rgmanager's table), and the messages for refusals. */

import { type Advice, advise, messageOf } from '#src/conditions/advise.ts';
import { picket } from '#src/conditions/picket.ts';
import type { ServiceEntry, ServiceState } from '#src/resources/service-entry.ts';
import type { OperatorEvent, Refusal, RefusalCode, ServiceEvent } from './service-events.ts';

type Verb = OperatorEvent['type'];
/** `convalesce` and `migrate` have their own tables. */
type TableVerb = Exclude<Verb, 'convalesce' | 'migrate'>;
type Answer = 'ok' | RefusalCode;

/** A stop is in progress in `recovering` and `stopping`. Without an owner, `recovering` behaves like `stopped`. */
const ANSWERS: Readonly<Record<ServiceState, Readonly<Record<TableVerb, Answer>>>> = {
  uninitialized: row('ok', 'ok', 'INVAL', 'INVAL', 'INVAL', 'ok'),
  stopped: row('ok', 'ok', 'ok', 'ok', 'ok', 'ok'),
  starting: row('RUN', 'ok', 'ok', 'AGAIN', 'AGAIN', 'AGAIN'),
  started: row('RUN', 'ok', 'ok', 'ok', 'ok', 'ok'),
  migrating: row('AGAIN', 'ok', 'ok', 'AGAIN', 'ok', 'ok'),
  checking: row('AGAIN', 'ok', 'ok', 'AGAIN', 'AGAIN', 'AGAIN'),
  stopping: row('AGAIN', 'ok', 'ok', 'AGAIN', 'AGAIN', 'AGAIN'),
  recovering: row('AGAIN', 'ok', 'ok', 'AGAIN', 'AGAIN', 'AGAIN'),
  failed: row('ABORT', 'ok', 'FAIL', 'FAIL', 'FAIL', 'AGAIN'),
  disabled: row('ok', 'ok', 'ok', 'INVAL', 'INVAL', 'ok'),
  error: row('ABORT', 'ok', 'FAIL', 'FAIL', 'FAIL', 'AGAIN'),
};

function row(
  enable: Answer,
  disable: Answer,
  stop: Answer,
  restart: Answer,
  relocate: Answer,
  freeze: Answer,
): Readonly<Record<TableVerb, Answer>> {
  return { enable, disable, stop, restart, relocate, freeze, thaw: 'ok' };
}

/**
 * Returns the refusal of a command, or undefined if the event is accepted or is not a command. AGAIN means that the
 * service is in transition, and the caller may queue the command.
 */
export function refusal(serviceId: string, entry: ServiceEntry, event: ServiceEvent): Refusal | undefined {
  if (!isCommand(event)) return undefined;
  const code = answer(entry, event);
  return code === 'ok' ? undefined : { code, ...messageOf(explain(code, serviceId, entry, event)) };
}

function answer(entry: ServiceEntry, event: OperatorEvent): Answer {
  if (entry.foreignState !== undefined) return event.type === 'disable' ? 'ok' : 'FAIL';
  if (event.type === 'freeze' && entry.frozen) return 'ok';
  if (entry.frozen && event.type !== 'thaw') return 'FROZEN';
  if (event.type === 'relocate' && entry.state === 'started' && event.target === entry.owner) return 'RUN';
  if (event.type === 'convalesce') return answerIfRunning(entry, entry.partial === undefined);
  if (event.type === 'migrate') return answerIfRunning(entry, event.target === entry.owner);
  const waitsForPlacement = entry.state === 'recovering' && entry.owner === 0;
  return ANSWERS[waitsForPlacement ? 'stopped' : entry.state][event.type];
}

/** Only a running service can migrate, or have independent resources that are down. */
function answerIfRunning({ state, owner }: ServiceEntry, isDone: boolean): Answer {
  switch (state) {
    case 'started':
      return isDone ? 'RUN' : 'ok';
    case 'starting':
    case 'migrating':
    case 'checking':
    case 'stopping':
      return 'AGAIN';
    case 'recovering':
      return owner === 0 ? 'INVAL' : 'AGAIN';
    case 'uninitialized':
    case 'stopped':
    case 'failed':
    case 'disabled':
    case 'error':
      return 'INVAL';
  }
}

function explain(code: RefusalCode, id: string, entry: ServiceEntry, event: OperatorEvent): Advice {
  switch (code) {
    case 'FROZEN':
      return advise`${id} is frozen: thaw it first (${picket('thaw', id)})`;
    case 'RUN':
      if (event.type === 'convalesce') return advise`all resources of ${id} are already running`;
      if (event.type === 'relocate' || event.type === 'migrate')
        return advise`${id} is already running on that node`;
      return entry.state === 'started'
        ? advise`${id} is already started; to move it, run ${picket('move', id)}`
        : advise`${id} is already ${entry.state}`;
    case 'AGAIN':
      if (entry.state === 'failed' || entry.state === 'error') return explain('FAIL', id, entry, event);
      return advise`${id} is ${entry.state}; try again when it has finished`;
    case 'INVAL':
      if (entry.state === 'failed' || entry.state === 'error') return explain('FAIL', id, entry, event);
      return advise`${id} is ${entry.state}: enable it instead (${picket('enable', id)})`;
    case 'FAIL':
    case 'ABORT':
      // The remedy needs the names of all nodes, so the cluster's clean-up.ts adds it.
      return advise`${id} is in state ${entry.foreignState ?? entry.state}`;
  }
}

/** The type of `ANSWERS` requires a column for every other operator command. */
function isCommand(event: ServiceEvent): event is OperatorEvent {
  return (
    event.type === 'convalesce' || event.type === 'migrate' || Object.hasOwn(ANSWERS.stopped, event.type)
  );
}
