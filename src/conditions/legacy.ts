/**
 * Releases up to eb1dfd59 report warnings and waits only as text. This module classifies that text, which may come from
 * a daemon that has not been restarted since an update, from a peer during an upgrade, or from stored records. The
 * patterns describe those releases, so they must never change.
 */
import { ALTERNATIVE } from './advise.ts';
import { type Code, classify, concerns } from './catalog.ts';
import { picket } from './picket.ts';
import { commandLine, run, type Step } from './step.ts';
import type { AdvisedWarning, Area, Cause, Condition, Ending, Facts, TextFields, Wait } from './types.ts';

interface Status extends TextFields {
  readonly node: string;
  readonly nodes: readonly { readonly name: string }[];
  readonly conditions?: readonly Condition[] | undefined;
}

export function waitsOf(status: Status): readonly Condition[] {
  return conditionsOf(status).filter(({ kind }) => kind === 'wait');
}

export function warningsOf(status: Status): readonly Condition[] {
  return conditionsOf(status).filter(({ kind }) => kind === 'warning');
}

/** The waits and warnings of a status document of any version. */
export function conditionsOf({
  conditions,
  waits,
  warnings,
  advice = [],
  node,
  nodes,
}: Status): readonly Condition[] {
  if (conditions !== undefined) return conditions.filter(({ kind }) => kind !== 'state');
  const names = nodes.map(({ name }) => name);
  return [
    ...waits.map((wait) => legacyWait(wait, names)),
    ...warnings.map((text) => {
      const details = advice.find(({ warning }) => warning === text) ?? { steps: [] };
      const reportedBy = names.find((name) => text.startsWith(`${name}: `));
      if (reportedBy === undefined) return legacyWarning(text, details, node, names);
      const found = legacyWarning(text.slice(reportedBy.length + 2), details, reportedBy, names);
      return { node: reportedBy, summary: found.text, ...found, text, reportedBy };
    }),
  ];
}

/** Covers only the codes that the views treat specially. Named groups become facts, and the first match wins. */
type Patterns = readonly (readonly [RegExp, Code])[];

const WARNINGS: Patterns = [
  [/^link (?<link>\S+): .*?(?:(?<node>[\w.-]+)(?::| has) )?no carrier/, 'link.no-carrier'],
  [/^link (?<link>\S+): .* does not hear /, 'link.one-way'],
  [/^link (?<link>\S+): .*\(MTU\?\)/, 'link.mtu'],
  [/^link (?<link>\S+): .* does not use it yet/, 'link.unbound'],
  [/^link (?<link>\S+): /, 'link.down'],
  [/ runs here, but not well: /, 'resource.degraded'],
  [/ frozen(?: by [^:]+)?: not monitored/, 'service.frozen'],
  [/ in standby(?: by [^:]+)?: it takes no /, 'node.standby'],
  [/^the clock of /, 'clock.skew'],
  [/ uses version \d+ of cluster\.xml/, 'config.version-differs'],
  [/^fence device (?<device>\S+) of (?<node>\S+) does not work/, 'fence.device-failed'],
  [/ stood still for /, 'daemon.stalled'],
  [/^picketd of (?<node>\S+) does not stay up/, 'daemon.restarting'],
  [/key file.*\. It is let in when /, 'node.other-key'],
  [/\. It is let in when /, 'node.unreadable'],
];

const WAITS: Patterns = [
  [/ does not stay up on /, 'service.flapping'],
  [/^not started yet: /, 'service.undecided'],
  [/^\S+ is lost\b.*? failed (?<cause>.*)/, 'fence.failed'],
  [/^maintenance\b/, 'cluster.maintenance'],
  [/^the cluster is locked/, 'cluster.locked'],
  [/^\S+ is in standby: /, 'standby.draining'],
  [/, which is in standby: /, 'standby.blocked'],
  [/^\S+ is to (?:reboot|be reset)/, 'reboot.pending'],
  [/^\S+ (?:reboots|is being reset)/, 'reboot.running'],
  [/^\S+ was not (?:rebooted|reset)/, 'reboot.failed'],
];

const AREAS: readonly (readonly [RegExp, Area])[] = [
  [/^service:|^vm:|^\S+ of (?:service|vm):/, 'services'],
  [/key file/, 'key file'],
  [/can't store|disk under|noted on disk|ledger/, 'disk'],
  [/DRBD|lockspace|lock manager/, 'storage'],
  [/cluster\.xml|config_version/, 'cluster.xml'],
  [/fence|is recorded as off|watchdog/, 'fencing'],
  [/witness|quorum|\bping\b/, 'quorum'],
];

/** `reporter` is the node that detected the warning, and `names` are all nodes of the cluster. */
function legacyWarning(
  text: string,
  { steps, since, node, deviceFault }: Omit<AdvisedWarning, 'warning'>,
  reporter: string,
  names: readonly string[],
): Condition {
  const found = recognize(text, WARNINGS, 'legacy.warning', names);
  const [push, restore] = ['push', 'restore'].map((verb) =>
    steps.find(({ command }) => command[1] === 'config' && command[2] === verb),
  );
  const diff =
    push && restore && run(push.on ?? reporter, 'picket', 'config', 'diff', ...push.command.slice(3));
  const action = diff ?? (steps.length > 0 ? undefined : actionIn(text, found, reporter));
  return {
    ...found,
    ...(node !== undefined && { node }),
    ...(deviceFault !== undefined && { cause: deviceFault }),
    ...(since !== undefined && { since }),
    ...(diff === undefined && { summary: withoutRemedy(text, steps) }),
    ...(action && { action }),
    steps,
  };
}

function actionIn(text: string, { device, node = '' }: Facts, reporter: string): Step | undefined {
  const command = /(?:run|then): ([a-z][\w-]+ [\w ./:@-]+)$/.exec(text)?.[1];
  if (command !== undefined) return run(reporter, ...command.split(' '));
  return device === undefined ? undefined : picket('fence', node, '--test');
}

/** A warning that a peer has stored in the ledger without a known code. */
export function legacyStored(
  stored: Pick<Condition, 'text' | 'steps' | 'since'>,
  peer: string,
  names: readonly string[],
): Condition {
  const { text, steps, since } = stored;
  const { node: _, ...found } = legacyWarning(
    text,
    { steps, ...(since !== undefined && { since }) },
    peer,
    names,
  );
  return { ...found, ...(concerns(found, peer) && { node: peer }) };
}

export function legacyWait({ what, ends, steps = [], ...facts }: Wait, names: readonly string[]): Condition {
  const texts = ends.split(ALTERNATIVE);
  const indexOf = (step: Step): number => texts.findIndex((text) => text.includes(commandLine(step)));
  const endings = texts.map(
    (text, index): Ending => ({
      text,
      // A step that is not mentioned in any alternative is assigned to the last alternative.
      steps: steps.filter(
        (step) => indexOf(step) === index || (indexOf(step) < 0 && index === texts.length - 1),
      ),
      ...(/^run\b/.test(text) && { manual: true }),
    }),
  );
  return { ...recognize(what, WAITS, 'legacy.wait', names), ...facts, steps, ends: endings };
}

function recognize(
  text: string,
  patterns: Patterns,
  generic: Code,
  names: readonly string[],
): Omit<Condition, 'steps'> {
  const [pattern, code = generic] = patterns.find(([one]) => one.test(text)) ?? [];
  const groups = Object.entries(pattern?.exec(text)?.groups ?? {}).filter(([, value]) => value !== undefined);
  const area = pattern === undefined ? AREAS.find(([one]) => one.test(text))?.[1] : undefined;
  const node = names.find((name) => text.startsWith(`${name} `));
  return {
    ...classify(code),
    ...(area && { area }),
    ...(node !== undefined && { node }),
    nodes: names.filter((name) => text.split(/[^\w.-]+/).includes(name)),
    alive: names.filter((name) => text.includes(`${name} is alive`)),
    ...Object.fromEntries(groups),
    text,
  };
}

/** A key for matching a condition across members when one reports only text. It ignores times and counts. */
export function legacyIdentity({ summary, text }: Condition): string {
  return (summary ?? text).replaceAll(/\b[\d.]+ (?=ms|s|min|h|d|times)\b/g, '');
}

/**
 * This value must not change. An older peer suppresses its own warning about a node's restarts only if the ledger has
 * a warning with this subject.
 */
export function legacySubject(code: string | undefined, node: string | undefined): string | undefined {
  return code === ('daemon.restarting' satisfies Code) ? `restarts of ${node}` : undefined;
}

const COMMAND =
  /^(?:systemctl (?:disable|enable|unmask|start|restart|status) [\w@.:-]+|(?:chmod|chown) \w+ [\w./@-]+|install -D [\w ./-]+|picket [a-z-]+(?: [\w:./@-]+)*)(?=$|[;,)\s])/;

/** Extracts the command at the start of each remedy of a host check. Empty unless every remedy starts with one. */
function legacySteps(...remedies: readonly string[]): readonly Step[] {
  const found = remedies.flatMap((text) => COMMAND.exec(text)?.[0].trim() ?? []);
  return found.length < remedies.length ? [] : found.map((line) => ({ command: line.split(' ') }));
}

/** Classifies a problem that the host check of a released daemon reports. */
export function legacyProblem(message: string, hint = ''): { area: Area; steps: readonly Step[] } {
  const isStorage = /drbd|dlm|gfs2|lvm|lockspace|volume group/i.test(message);
  return { area: isStorage ? 'storage' : 'cluster.xml', steps: legacySteps(hint) };
}

/** A released daemon appends the remedy for an unusable key file in parentheses. */
export function legacyKeyProblem(problem: string): { summary: string; steps: readonly Step[] } {
  const [, summary = problem, remedy = ''] = /^(.*) \(([^()]*)\)$/.exec(problem) ?? [];
  return { summary, steps: /^ch(?:mod|own) /.test(remedy) ? legacySteps(remedy) : [] };
}

export function legacyFixSteps(fix: string): readonly Step[] {
  return legacySteps(...fix.split('; '));
}

/** Released daemons compare the reason in a fence record with this string, so it is still stored there. */
export const SILENT_LOSS = 'vanished without leaving';

type ReasonKind = 'migrated' | 'failed' | 'start-failed' | 'stop-failed' | 'stopped' | 'found-stopped';
const REASON_KINDS = new Map<string, ReasonKind>([
  ['migrated from', 'migrated'],
  ['failed on', 'failed'],
  ['start failed on', 'start-failed'],
  ['stop failed on', 'stop-failed'],
  ['stopped on', 'stopped'],
  ['found stopped on', 'found-stopped'],
]);

/** Older releases lack the fields that replace these tests. Each test applies only if its field is absent. */
export const legacy = {
  isSilentLoss: (why: string | undefined) => why === undefined || why === SILENT_LOSS,
  isUnreachable: (error: string) => /no answer|timed out|unreachable/i.test(error),
  isSilentLink: (reason: string) => ['', 'not heard', 'never heard'].includes(reason),
  isAlone: (why: string) => why === 'no other node is here to fence it',
  isLibvirtTimeout: (why: string) => why.includes('does not answer (within '),
  isEnabledUnit: (message: string) => message.includes(' is enabled: '),
  namesFault: ({ cause }: Condition, fault: string) => cause?.includes(fault) === true,
  absenceOf(problem: string) {
    if (problem.startsWith('it is no member')) return 'not-member';
    if (problem.startsWith('it did not answer: ')) return 'no-response';
    return problem.startsWith('its version') ? 'too-old' : undefined;
  },
  silentArea(text: string): Area {
    if (text.startsWith('the disk')) return 'disk';
    if (text.startsWith('the time')) return 'clocks';
    return text.startsWith('systemd') ? 'daemon' : 'cluster.xml';
  },
  cause(reason: string): Cause {
    const summary = withoutCommands(reason.replace(/; (?:to be started|frozen: .*|maintenance: .*)$/, ''));
    if (summary === 'not started yet') return { initial: true };
    const command = /^operator: (.*)/.exec(summary)?.[1];
    return command === undefined ? { summary } : { command };
  },
  /** Splits a service's stored reason into what happened, the node, and the rest, which starts with its separator. */
  reasonParts(reason: string) {
    const text = reason.replace(/; to be started$/, '');
    const [, start = '', node, rest = ''] = /^((?:\w+ ){1,2}?(?:on|from)) ([^\s:;]+)(.*)$/s.exec(text) ?? [];
    return { kind: REASON_KINDS.get(start), node, rest, text, willStart: text !== reason };
  },
  withoutCommands,
  withoutStart: (reason: string) => reason.replace(/^start: /, ''),
  /** 0.1.0 stored this advice with the reason, and following the first variant can destroy data. */
  withoutAdvice: (reason: string) =>
    reason.replace(
      /(: stop all but one copy by hand, then disable and enable it|; clean up there by hand, then disable it, or fence \S+)$/,
      '',
    ),
  offlineReason(why: string, [step]: readonly Step[]): string {
    const at = step === undefined ? -1 : why.indexOf(commandLine(step));
    return at < 0 ? why : why.slice(0, Math.max(0, why.lastIndexOf('; ', at)));
  },
} as const;

function withoutCommands(reason: string): string {
  return reason.replaceAll(/ \(picket [^)]*\)|: picket [^;]*/g, '');
}

/** Cuts the text before the clause that proposes the first step. */
export function withoutRemedy(text: string, [step]: readonly Step[]): string {
  const at = step === undefined ? -1 : text.indexOf(commandLine(step));
  if (at < 0) return text;
  const before = text.slice(0, at);
  const cut = Math.max(before.lastIndexOf('; '), before.lastIndexOf('. '));
  return before.slice(0, cut > 0 ? cut : Math.max(0, before.lastIndexOf(': '))) || text;
}
