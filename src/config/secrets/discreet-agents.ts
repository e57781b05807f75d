/**
 * Wraps the agents of resources so that their messages are fit for everybody, without secrets and control characters.
 * These messages go into status, ledger, events and log, so they are cleaned here, where they come in.
 */
import type { Agent, AgentRegistry, Operation } from '#src/agents/agent.ts';
import type { Log, LogFields } from '#src/host/ports.ts';
import { oneLine } from '../harmless.ts';
import { createRedactor, type Redactor, secretsAmong } from './redactor.ts';
import { secretAttributes } from './secrets.ts';

type Clean = (text: string) => string;

/** `all` knows the secrets of the whole configuration; those of the resource itself are hidden without it. */
export function discreetAgents(agents: AgentRegistry, all: Pick<Redactor, 'redact'>): AgentRegistry {
  const secret = secretAttributes(agents);
  const own = new WeakMap<object, Redactor>();
  const cleaner = ({ resource: { attributes } }: Operation): Clean => {
    const redactor = own.get(attributes) ?? createRedactor(secretsAmong(attributes, secret));
    own.set(attributes, redactor);
    return (text) => oneLine(all.redact(redactor.redact(text)));
  };
  const discreet = new Map<Agent, Agent>();
  return {
    types: agents.types,
    find(type) {
      const agent = agents.find(type);
      if (agent === undefined) return undefined;
      const known = discreet.get(agent) ?? withCleanText(agent, cleaner);
      discreet.set(agent, known);
      return known;
    },
  };
}

function withCleanText(agent: Agent, cleaner: (operation: Operation) => Clean): Agent {
  const { objection, migration } = agent;

  /** Cleans what a call returns, throws and logs. */
  async function ask<T>(operation: Operation, call: (operation: Operation) => Promise<T>): Promise<T> {
    const clean = cleaner(operation);
    try {
      const answer = await call({ ...operation, log: cleanLog(operation.log, clean) });
      return withCleanReason(answer, clean);
    } catch (error) {
      throw cleanError(error, clean);
    }
  }

  return {
    ...agent,
    start: (operation) => ask(operation, (quiet) => agent.start(quiet)),
    stop: (operation) => ask(operation, (quiet) => agent.stop(quiet)),
    monitor: (operation, depth) => ask(operation, (quiet) => agent.monitor(quiet, depth)),
    ...(objection !== undefined && { objection: (operation) => ask(operation, objection) }),
    ...(migration !== undefined && {
      migration: {
        ...migration,
        prepare: (operation) => ask(operation, (quiet) => migration.prepare(quiet)),
        migrate: (operation, ...rest) => ask(operation, (quiet) => migration.migrate(quiet, ...rest)),
        control: (operation, action) => ask(operation, (quiet) => migration.control(quiet, action)),
      },
    }),
  };
}

/** Cleans the reason in the result of an operation, a check or an objection. */
function withCleanReason<T>(answer: T, clean: Clean): T {
  if (typeof answer === 'string') return clean(answer) as T;
  const { reason } = (answer ?? {}) as { readonly reason?: string };
  return reason === undefined || reason === '' ? answer : { ...answer, reason: clean(reason) };
}

function cleanError(error: unknown, clean: Clean): unknown {
  if (error instanceof Error) error.message = clean(error.message);
  return error;
}

function cleanLog(log: Log, clean: Clean): Log {
  const field = (value: unknown): unknown =>
    typeof value === 'string' ? clean(value) : cleanError(value, clean);
  const fields = (given: LogFields): LogFields =>
    Object.fromEntries(Object.entries(given).map(([name, value]) => [name, field(value)]));
  return {
    debug: (given, message) => log.debug(fields(given), message),
    info: (given, message) => log.info(fields(given), message),
    warn: (given, message) => log.warn(fields(given), message),
    error: (given, message) => log.error(fields(given), message),
    child: (given) => cleanLog(log.child(given), clean),
  };
}
