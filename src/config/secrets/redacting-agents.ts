/**
 * Wraps resource agents to remove secrets and control characters from their messages. These messages end up in status,
 * the ledger, events and logs, so they are sanitized here, at the source.
 */
import type { Log, LogFields } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import type { Agent, AgentRegistry, Operation } from '#src/config/agent.ts';
import { createRedactor, type Redactor, secretsAmong } from './redactor.ts';
import { secretAttributes } from './secrets.ts';

type Clean = (text: string) => string;

/** `all` redacts the secrets of the whole configuration. A resource's own secrets are always redacted. */
export function redactingAgents(agents: AgentRegistry, all: Pick<Redactor, 'redact'>): AgentRegistry {
  const secret = secretAttributes(agents);
  const own = new WeakMap<object, Redactor>();
  const cleaner = ({ resource: { attributes } }: Operation): Clean => {
    const redactor = own.getOrInsertComputed(attributes, () =>
      createRedactor(secretsAmong(attributes, secret)),
    );
    return (text) => oneLine(all.redact(redactor.redact(text)));
  };
  const discreet = new Map<Agent, Agent>();
  return {
    types: agents.types,
    find(type) {
      const agent = agents.find(type);
      if (agent === undefined) return undefined;
      return discreet.getOrInsertComputed(agent, () => withCleanText(agent, cleaner));
    },
  };
}

function withCleanText(agent: Agent, cleaner: (operation: Operation) => Clean): Agent {
  const { objection, migration } = agent;

  /** Sanitizes everything that a call returns, throws or logs. */
  async function sanitizedCall<T>(
    operation: Operation,
    call: (operation: Operation) => Promise<T>,
  ): Promise<T> {
    const clean = cleaner(operation);
    try {
      const result = await call({ ...operation, log: cleanLog(operation.log, clean) });
      return withCleanReason(result, clean);
    } catch (error) {
      throw cleanError(error, clean);
    }
  }

  return {
    ...agent,
    start: (operation) => sanitizedCall(operation, (quiet) => agent.start(quiet)),
    stop: (operation) => sanitizedCall(operation, (quiet) => agent.stop(quiet)),
    monitor: (operation, depth) => sanitizedCall(operation, (quiet) => agent.monitor(quiet, depth)),
    ...(objection !== undefined && { objection: (operation) => sanitizedCall(operation, objection) }),
    ...(migration !== undefined && {
      migration: {
        ...migration,
        prepare: (operation) => sanitizedCall(operation, (quiet) => migration.prepare(quiet)),
        migrate: (operation, ...rest) =>
          sanitizedCall(operation, (quiet) => migration.migrate(quiet, ...rest)),
        control: (operation, action) => sanitizedCall(operation, (quiet) => migration.control(quiet, action)),
      },
    }),
  };
}

/** Cleans the reason in the result of an operation, a check or an objection. */
function withCleanReason<T>(result: T, clean: Clean): T {
  if (typeof result === 'string') return clean(result) as T;
  const { reason } = (result ?? {}) as { readonly reason?: string };
  return reason === undefined || reason === '' ? result : { ...result, reason: clean(reason) };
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
