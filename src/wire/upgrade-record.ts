/**
 * Derives the fields that the ledger records of earlier releases have only as text. This happens whenever a record is
 * read, and changes no stamp, because a member that still runs 0.3.0 brings such records into every view. The patterns
 * describe what has been stored, so they must never change.
 */
import type { Cause } from '#src/conditions/types.ts';

interface StoredFailure {
  readonly why: string;
  readonly atStart?: true;
}

interface StoredService {
  readonly owner: number;
  readonly why: string;
  readonly whyParts?: { readonly of: string } | undefined;
  readonly stoppedFor?: string | undefined;
  readonly cause?: { readonly of: string } | undefined;
  readonly failedOn: readonly StoredFailure[];
  readonly choice?:
    | { readonly cause: string; readonly facts?: Cause; readonly others: readonly { readonly why: string }[] }
    | undefined;
}

interface StoredFence {
  readonly why?: string;
  readonly silent?: boolean;
  readonly lastError: string;
  readonly unreachable?: boolean;
}

/** Each function takes a validated record, and returns the same object if it needs no change. */
export const upgradeRecord = {
  service: <T extends StoredService>(entry: T): T => changed(entry, serviceChanges(entry)),
  fence: <T extends StoredFence>(fence: T): T => changed(fence, fenceChanges(fence)),
};

function changed<T>(record: T, changes: object): T {
  return Object.keys(changes).length === 0 ? record : { ...record, ...changes };
}

function fenceChanges({ why, silent = true, lastError, unreachable }: StoredFence): Partial<StoredFence> {
  const timedOut = unreachable === undefined && /no answer|timed out|unreachable/i.test(lastError);
  return {
    ...(why === 'vanished without leaving' && { why: 'stopped responding', silent }),
    ...(timedOut && { unreachable: true }),
  };
}

/** 0.1.0 stored this advice with the reason, and following the first variant can destroy data. */
const ADVICE =
  /(: stop all but one copy by hand, then disable and enable it|; clean up there by hand, then disable it, or fence \S+)$/;
const AT_START = 'start: ';

function serviceChanges(entry: StoredService): Partial<StoredService> {
  const { owner, whyParts, stoppedFor, failedOn, choice } = entry;
  const why = entry.why.replace(ADVICE, '');
  const parts = whyParts?.of === why ? whyParts : partsIn(why);
  const of = stoppedFor ?? why;
  const cause = owner === 0 && entry.cause?.of !== of && causeIn(of);
  const isPrefixed = (one: StoredFailure): boolean => !one.atStart && one.why.startsWith(AT_START);
  return {
    ...(why !== entry.why && { why }),
    ...(parts !== whyParts && { whyParts: parts }),
    ...(cause && { cause: { of, ...cause } }),
    ...(failedOn.some(isPrefixed) && {
      failedOn: failedOn.map((one) =>
        isPrefixed(one) ? { ...one, why: one.why.slice(AT_START.length), atStart: true } : one,
      ),
    }),
    ...(choice !== undefined &&
      choice.facts === undefined && {
        choice: {
          ...choice,
          facts: causeIn(choice.cause) ?? {},
          others: choice.others.map((one) => ({ ...one, why: withoutCommands(one.why) })),
        },
      }),
  };
}

const KINDS = new Map([
  ['migrated from', 'migrated'],
  ['failed on', 'failed'],
  ['start failed on', 'start-failed'],
  ['stop failed on', 'stop-failed'],
  ['stopped on', 'stopped'],
  ['found stopped on', 'found-stopped'],
]);

function partsIn(of: string): StoredService['whyParts'] {
  const summary = of.replace(/; to be started$/, '');
  const [, start = '', node, detail] = /^((?:\w+ ){1,2}?(?:on|from)) ([^\s:;]+)(.*)$/s.exec(summary) ?? [];
  const kind = KINDS.get(start);
  if (kind === undefined && summary === of) return undefined;
  return { of, ...(kind && { kind, node, detail }), ...(summary !== of && { beforeStart: summary }) };
}

/** Returns undefined if the text is shown unchanged. */
function causeIn(text: string): Cause | undefined {
  const summary = withoutCommands(text.replace(/; (?:to be started|frozen: .*|maintenance: .*)$/, ''));
  if (summary === 'not started yet') return { initial: true };
  const command = /^operator: ([^;]*)$/.exec(summary)?.[1];
  if (command !== undefined) return { command };
  return summary === text ? undefined : { summary };
}

function withoutCommands(text: string): string {
  return text.replaceAll(/ \(picket [^)]*\)|: picket [^;]*/g, '');
}
