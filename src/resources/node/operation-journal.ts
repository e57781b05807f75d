/**
 * Records on disk the operations in progress and the services started in this boot, so that the next daemon can
 * terminate leftover operations after a crash. Concurrent callers share one write.
 */
import { type Cancel, errorMessage, type Host, type ProcessId } from '#src/base/ports.ts';
import { type Journal, type NotedOperation, parseJournal } from './journal-format.ts';

/** Records that no caller waits for (process groups and completed operations) are batched for this long. */
const LAZY_MS = 50;
/** A disk that takes longer than this is considered hung, and must not block commands. */
const WRITE_TIMEOUT_MS = 10_000;

export interface OperationJournal {
  /**
   * Reads the journal of an earlier daemon, and discards operations from another boot. If the file is unreadable,
   * every service is treated as started. Never rejects.
   */
  load(): Promise<readonly NotedOperation[]>;
  /** Resolves with undefined once the operation is on disk, or with the reason why the write failed. Never rejects. */
  note(operation: Omit<NotedOperation, 'groups'>): Promise<string | undefined>;
  addGroup(id: string, group: ProcessId): void;
  /** Completes an operation. `begun` is whether the service may be running now, or undefined if that is unchanged. */
  done(id: string, begun: boolean | undefined): void;
  /** Called when a probe of the whole service has found nothing running. */
  gone(service: string): void;
  /** Whether the service was started in this boot and has not been proven stopped since. */
  begun(service: string): boolean;
  /** Returns the configuration ID with which each started service was last started, if it was recorded. */
  configs(): ReadonlyMap<string, string>;
  /** Returns the error of the most recent write, if it failed. */
  problem(): string | undefined;
  /** Makes one attempt to write pending records. Never rejects. */
  close(): Promise<void>;
}

export interface JournalDeps extends Pick<Host, 'clock' | 'files' | 'log'> {
  readonly path: string;
  readonly bootId: string;
}

export function createJournal(deps: JournalDeps): OperationJournal {
  const { clock, files, log, path, bootId } = deps;
  const operations = new Map<string, NotedOperation>();
  const begun = new Set<string>();
  const configs = new Map<string, string>();
  let waiting: ((problem: string | undefined) => void)[] = [];
  let allBegun = false;
  let problem: string | undefined;
  let writing: Promise<void> | undefined;
  let lazy: Cancel | undefined;

  function encode(): Uint8Array {
    const journal: Journal = {
      version: 1,
      boot: bootId,
      allBegun,
      begun: [...begun],
      // Without this field, 0.3.0 could remove the host's own address after a downgrade.
      unnoted: [],
      configs: Object.fromEntries(configs),
      operations: [...operations.values()],
    };
    return new TextEncoder().encode(JSON.stringify(journal));
  }

  function flush(): Promise<string | undefined> {
    const written = new Promise<string | undefined>((resolve) => waiting.push(resolve));
    writing ??= write().finally(() => {
      writing = undefined;
    });
    return written;
  }

  async function write(): Promise<void> {
    await Promise.resolve(); // Commands from the same tick share this write.
    while (waiting.length > 0) {
      const batch = waiting;
      waiting = [];
      lazy?.();
      lazy = undefined;
      problem = await files.writeDurably(path, encode(), 0o600).then(() => undefined, errorMessage);
      for (const resolve of batch) resolve(problem);
    }
  }

  function withTimeout(written: Promise<string | undefined>): Promise<string | undefined> {
    return new Promise((resolve) => {
      const stopTimer = clock.after(WRITE_TIMEOUT_MS, () =>
        resolve(`the write timed out after ${WRITE_TIMEOUT_MS / 1000} s`),
      );
      void written.then(resolve).then(stopTimer);
    });
  }

  function flushLater(): void {
    lazy ??= clock.after(LAZY_MS, () => {
      lazy = undefined;
      void flush();
    });
  }

  function begin({ service, config }: NotedOperation): void {
    begun.add(service);
    if (config === undefined) configs.delete(service);
    else configs.set(service, config);
  }

  function end(service: string): void {
    begun.delete(service);
    configs.delete(service);
  }

  async function load(): Promise<readonly NotedOperation[]> {
    const journal = await files.read(path).then(parseJournal, (error: unknown) => String(error));
    if (journal === undefined) return [];
    if (typeof journal === 'string') {
      log.error(
        { path, reason: journal },
        'cannot read the operation journal; assuming that any service may be running on this node',
      );
      await files.rename(path, `${path}.unreadable`).catch(() => {});
      allBegun = true;
      return [];
    }
    if (journal.boot !== bootId) return [];
    allBegun = journal.allBegun;
    for (const service of journal.begun) begun.add(service);
    for (const [service, config] of Object.entries(journal.configs ?? {})) configs.set(service, config);
    for (const operation of journal.operations) operations.set(operation.id, operation);
    return journal.operations;
  }

  return {
    load,
    note: async (operation) => {
      operations.set(operation.id, { ...operation, groups: [] });
      return withTimeout(flush());
    },
    addGroup: (id, group) => {
      const operation = operations.get(id);
      if (operation === undefined) return;
      operations.set(id, { ...operation, groups: [...operation.groups, group] });
      flushLater();
    },
    done: (id, mayRun) => {
      const operation = operations.get(id);
      if (operation === undefined) return;
      operations.delete(id);
      if (mayRun === true) begin(operation);
      if (mayRun === false) end(operation.service);
      flushLater();
    },
    gone: (service) => {
      if (!begun.has(service)) return;
      end(service);
      flushLater();
    },
    begun: (service) =>
      allBegun ||
      begun.has(service) ||
      [...operations.values()].some((noted) => noted.kind === 'start' && noted.service === service),
    configs: () => {
      const starts = [...operations.values()].filter(({ kind }) => kind === 'start');
      const inProgress = starts.flatMap(({ service, config }) =>
        config === undefined ? [] : [[service, config]],
      );
      return new Map([...configs, ...(inProgress as [string, string][])]);
    },
    problem: () => problem,
    close: async () => {
      if (lazy !== undefined || writing !== undefined) await withTimeout(flush());
    },
  };
}
