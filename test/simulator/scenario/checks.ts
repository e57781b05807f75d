/**
 * Scenario assertions such as `service web runs on node2` or `node1 is lost`. Unlike the recorded log, they are written
 * manually. Each is evaluated at its point in time, against either the real state or the daemons' status.
 */
import type { StatusDocument } from '#src/api/types/status.ts';
import type { DurableState } from '#src/membership/ledger-store.ts';
import { choice, count, either, node, nodes, service, text } from './codecs.ts';
import { DISK_FORMS, type DiskCheck, judgeDisk } from './disk.ts';
import {
  type FormTable,
  field,
  formsOf,
  keyword,
  type Names,
  optional,
  readForm,
  writeForm,
} from './forms.ts';

const STANDINGS = choice('member', 'left', 'lost', 'held', 'fenced', 'never');
const STATES = choice(
  ...(['stopped', 'starting', 'started', 'migrating', 'stopping', 'recovering'] as const),
  ...(['failed', 'disabled', 'error'] as const),
);
const ONCE = choice('once', 'twice', 'often', 'never');

export type Check =
  | DiskCheck
  /** Assertions about the real state. */
  | { readonly kind: 'runs-on'; readonly service: string; readonly node: number }
  | { readonly kind: 'runs-on-one-of'; readonly service: string; readonly nodes: readonly number[] }
  | { readonly kind: 'runs-once' | 'runs-nowhere'; readonly service: string }
  | { readonly kind: 'all-run-once' }
  | { readonly kind: 'is-on'; readonly node: number; readonly on: boolean }
  | { readonly kind: 'one-is-on' | 'one-was-fenced'; readonly nodes: readonly number[] }
  | { readonly kind: 'daemon'; readonly node: number; readonly runs: boolean }
  | { readonly kind: 'fences' | 'queries'; readonly node: number; readonly count: number }
  | { readonly kind: 'no-fences' }
  /** Assertions about the status of all members of quorate views. */
  | { readonly kind: 'standing'; readonly node: number; readonly standing: string }
  | { readonly kind: 'service-is'; readonly service: string; readonly state: string }
  | { readonly kind: 'view-is'; readonly nodes: readonly number[] }
  | { readonly kind: 'view-has'; readonly count: number }
  /** Assertions about the status of one daemon. */
  | { readonly kind: 'reports'; readonly node: number; readonly about: number; readonly standing: string }
  | { readonly kind: 'has-view'; readonly node: number; readonly nodes: readonly number[] }
  | { readonly kind: 'no-view' | 'waits'; readonly node: number }
  | { readonly kind: 'status-shows' | 'status-lacks'; readonly node: number; readonly text: string }
  | { readonly kind: 'no-node-waits' }
  /** How often an event has occurred so far, on `node` or on any node. */
  | {
      readonly kind: 'event';
      readonly event: string;
      readonly times: 'once' | 'twice' | 'often' | 'never';
      readonly node?: number;
    };

const AT = field('node', node);
const WHICH = field('service', service);
const MANY = field('nodes', nodes);

const FORMS: FormTable<Check['kind']> = {
  'runs-on': [keyword('service'), WHICH, keyword('runs on'), AT],
  'runs-on-one-of': [keyword('service'), WHICH, keyword('runs on one of'), MANY],
  'runs-once': [keyword('service'), WHICH, keyword('runs exactly once')],
  'runs-nowhere': [keyword('service'), WHICH, keyword('runs nowhere')],
  'service-is': [keyword('service'), WHICH, keyword('is'), field('state', STATES)],
  'all-run-once': [keyword('every service runs exactly once')],
  'one-is-on': [keyword('exactly one of'), MANY, keyword('is on')],
  'one-was-fenced': [keyword('exactly one of'), MANY, keyword('was fenced')],
  daemon: [keyword('daemon of'), AT, field('runs', either('runs', 'is-down'))],
  'no-fences': [keyword('fences: none')],
  fences: [keyword('fences of'), AT, field('count', count)],
  queries: [keyword('queries of'), AT, keyword('at most'), field('count', count)],
  'view-is': [keyword('view is'), MANY],
  'view-has': [keyword('view has'), field('count', count), keyword('members')],
  'status-shows': [keyword('status of'), AT, keyword('shows'), field('text', text)],
  'status-lacks': [keyword('status of'), AT, keyword('lacks'), field('text', text)],
  'no-node-waits': [keyword('no node waits')],
  ...DISK_FORMS,
  'is-on': [AT, keyword('is'), field('on', either('on', 'off'))],
  standing: [AT, keyword('is'), field('standing', STANDINGS)],
  reports: [AT, keyword('reports'), field('about', node), keyword('is'), field('standing', STANDINGS)],
  'has-view': [AT, keyword('has view'), MANY],
  'no-view': [AT, keyword('has no view')],
  waits: [AT, keyword('waits')],
  event: [keyword('event'), field('event', text), field('times', ONCE), optional(keyword('at'), AT)],
};

const ALL = formsOf(FORMS);

/** Parses a check. Throws WrongWords with the expected syntax. */
export function readCheck(tokens: readonly string[], names: Names): Check {
  return readForm<Check>(ALL, tokens, names);
}

/** The inverse of {@link readCheck}. */
export function writeCheck(check: Check, names: Names): string {
  return writeForm(ALL, check, names);
}

export interface Witnessed {
  readonly nodes: readonly {
    readonly id: number;
    readonly name: string;
    readonly on: boolean;
    /** The stored ledger, or undefined if it is missing or unreadable. */
    readonly disk: DurableState | undefined;
    /** The daemon's status, if it is running and responsive. */
    readonly status: StatusDocument | undefined;
  }[];
  readonly services: readonly string[];
  /** Nodes on which the service is really active. */
  where(service: string): readonly number[];
  /** Commands to fence devices: `off node1`. */
  readonly powerCommands: readonly string[];
  /** See PowerWorld. */
  queries(node: number): number;
  /** The name and source of every event so far. */
  readonly events: readonly { readonly who: string; readonly name: string }[];
}

/** Evaluates a check. Returns undefined if it holds, and otherwise describes the actual state. */
export function judge(check: Check, world: Witnessed): string | undefined {
  switch (check.kind) {
    case 'runs-on':
      return unless(same(world.where(check.service), [check.node]), whereIs(check.service, world));
    case 'runs-on-one-of': {
      const where = world.where(check.service);
      const isThere = where.length === 1 && check.nodes.includes(where[0] ?? 0);
      return unless(isThere, whereIs(check.service, world));
    }
    case 'runs-once':
      return unless(world.where(check.service).length === 1, whereIs(check.service, world));
    case 'runs-nowhere':
      return unless(world.where(check.service).length === 0, whereIs(check.service, world));
    case 'all-run-once': {
      const other = world.services.filter((id) => world.where(id).length !== 1);
      return unless(other.length === 0, other.map((id) => whereIs(id, world)).join('; '));
    }
    case 'is-on': {
      const { on } = of(check.node, world);
      return unless(on === check.on, `it is ${on ? 'on' : 'off'}`);
    }
    case 'one-is-on': {
      const on = check.nodes.filter((id) => of(id, world).on);
      return unless(on.length === 1, on.length === 0 ? 'all are off' : `${list(on, world)} are on`);
    }
    case 'one-was-fenced': {
      const fenced = check.nodes.filter((id) => fenceCount(id, world) > 0);
      return unless(
        fenced.length === 1,
        fenced.length === 0 ? 'no node was fenced' : `${list(fenced, world)} were fenced`,
      );
    }
    case 'daemon': {
      const runs = of(check.node, world).status !== undefined;
      return unless(runs === check.runs, `the daemon is ${runs ? 'running' : 'down'}`);
    }
    case 'fences': {
      const powerOffs = fenceCount(check.node, world);
      return unless(powerOffs === check.count, String(powerOffs));
    }
    case 'queries':
      return unless(world.queries(check.node) <= check.count, String(world.queries(check.node)));
    case 'no-fences': {
      const powerOffs = world.powerCommands.filter((command) => !command.startsWith('on '));
      return unless(powerOffs.length === 0, powerOffs.join(', '));
    }
    case 'standing': {
      const { name } = of(check.node, world);
      return allActing(world, ({ nodes }) => {
        const standing = nodes.find((one) => one.name === name)?.standing;
        return unless(standing === check.standing, standing ?? 'unknown');
      });
    }
    case 'service-is':
      return allActing(world, ({ services }) => {
        const state = services.find(({ id }) => id === check.service)?.state;
        return unless(state === check.state, state ?? 'unknown');
      });
    case 'view-is':
      return allActing(world, ({ view }) => isView(view, check.nodes, world));
    case 'view-has':
      return allActing(world, ({ view }) =>
        unless(view?.members.length === check.count, `${view?.members.join(' ')}`),
      );
    case 'reports':
      return fromStatus(check.node, world, ({ nodes }) => {
        const about = of(check.about, world).name;
        const standing = nodes.find((one) => one.name === about)?.standing;
        return unless(standing === check.standing, standing ?? 'unknown');
      });
    case 'has-view':
      return fromStatus(check.node, world, ({ view }) => isView(view, check.nodes, world));
    case 'no-view':
      return fromStatus(check.node, world, ({ view }) =>
        unless(view === null, `its view is ${view?.members.join(' ')}`),
      );
    case 'waits':
      return fromStatus(check.node, world, ({ waits }) => unless(waits.length > 0, 'it reports no waits'));
    case 'status-shows':
      return fromStatus(check.node, world, (status) =>
        unless(JSON.stringify(status).includes(check.text), `its status is ${summarize(status)}`),
      );
    case 'status-lacks':
      return fromStatus(check.node, world, (status) =>
        unless(!JSON.stringify(status).includes(check.text), `its status is ${summarize(status)}`),
      );
    case 'no-node-waits': {
      const waits = world.nodes.flatMap(({ name, status }) =>
        (status?.waits ?? []).map(({ what }) => `${name}: ${what}`),
      );
      return unless(waits.length === 0, waits.join('; '));
    }
    case 'disk-view':
    case 'disk-promised':
    case 'disk-service':
    case 'disk-node':
      return judgeDisk(check, of(check.node, world).disk, (id) => of(id, world).name);
    case 'event': {
      const who = check.node === undefined ? undefined : of(check.node, world).name;
      const found = world.events.filter(
        (one) => one.name === check.event && (who === undefined || who === one.who),
      );
      const asked = { never: [0, 0], once: [1, 1], twice: [2, 2], often: [1, Infinity] }[check.times];
      const [least = 0, most = 0] = asked;
      return unless(found.length >= least && found.length <= most, `${found.length} times`);
    }
  }
}

function unless(holds: boolean, otherwise: string): string | undefined {
  return holds ? undefined : otherwise;
}

function of(id: number, world: Witnessed): Witnessed['nodes'][number] {
  const found = world.nodes.find((one) => one.id === id);
  if (found === undefined) throw new Error(`there is no node ${id} in this world`);
  return found;
}

function fenceCount(id: number, world: Witnessed): number {
  const { name } = of(id, world);
  return world.powerCommands.filter((command) => command === `off ${name}` || command === `reboot ${name}`)
    .length;
}

function list(ids: readonly number[], world: Witnessed): string {
  return ids.map((id) => of(id, world).name).join(' and ');
}

function whereIs(service: string, world: Witnessed): string {
  const where = world.where(service);
  return `${service} runs ${where.length === 0 ? 'nowhere' : `on ${list(where, world)}`}`;
}

function same(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((one) => b.includes(one));
}

function isView(view: StatusDocument['view'], ids: readonly number[], world: Witnessed): string | undefined {
  const wanted = ids.map((id) => of(id, world).name);
  const members = view?.members ?? [];
  const is = members.length === wanted.length && members.every((name) => wanted.includes(name));
  return unless(is, view === null ? 'no view' : members.join(' '));
}

/** All nodes in quorate views must agree, and there must be at least one. */
function allActing(
  world: Witnessed,
  evaluate: (status: StatusDocument) => string | undefined,
): string | undefined {
  const acting = world.nodes.flatMap(({ name, status }) =>
    status?.view?.quorate === true ? [{ name, status }] : [],
  );
  if (acting.length === 0) return 'no node is in a quorate view';
  const other = acting.flatMap(({ name, status }) => {
    const wrong = evaluate(status);
    return wrong === undefined ? [] : [`${name} reports ${wrong}`];
  });
  return unless(other.length === 0, other.join('; '));
}

function fromStatus(
  id: number,
  world: Witnessed,
  evaluate: (status: StatusDocument) => string | undefined,
): string | undefined {
  const { status } = of(id, world);
  return status === undefined ? 'its daemon is not running' : evaluate(status);
}

function summarize({ view, waits, warnings }: StatusDocument): string {
  return JSON.stringify({ view, waits, warnings });
}
