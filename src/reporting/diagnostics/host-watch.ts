/** Lists the inspections of this host. They run at long intervals, and immediately for `picket doctor`. */

import type { ClockDifference, KeyFacts, MemberLook } from '#src/api/types/doctor.ts';
import type { HostFacts } from '#src/api/types/host-facts.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { type Millis, waitAtMost } from '#src/base/ports.ts';
import { mapTexts } from '#src/base/safe-text.ts';
import type { HostSummary } from '#src/cluster/base/call-schemas.ts';
import type { ArgumentOf, CallHandlers } from '#src/cluster/base/calls.ts';
import { HOST_CHECK_MS } from '#src/cluster/config/host-check.ts';
import type { Actions } from '#src/cluster/reporter/contract.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import type { Fault } from '#src/conditions/fault.ts';
import { type Finding, finding } from '#src/conditions/findings.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import type { HostFaultCode } from '#src/conditions/host-faults.ts';
import { run } from '#src/conditions/step.ts';
import type { Condition } from '#src/conditions/types.ts';
import { drbdResourcesOf } from '#src/config/guests.ts';
import { createRedactor } from '#src/config/secrets/redactor.ts';
import { peersCutOffBy } from '#src/membership/key-rotation.ts';
import {
  failedCheck,
  isUsableKey,
  keyProblems,
  silentMember,
  strayCopy,
  systemProblems,
} from '#src/preflight/host-problems.ts';
import { diskDifferences, drbdProblems } from '#src/preflight/storage-problems.ts';
import { decisive } from '#src/views/derived/decisive.ts';
import { errorsOf } from '#src/views/derived/errors.ts';
import { type Part, type PartContext, POLL_MS } from '../part.ts';
import { clockProblems, portRules } from './between-members.ts';
import { createInspection, type Inspection, type InspectionRules, type Raised } from './inspection.ts';

const MINUTE: Millis = 60_000;
/** The first results are confirmed before the readiness leaves the state `checking`. */
const FIRST_DELAY_MS: Millis = 30_000;
/** The time limit for finding stray services. The periodic probes cover the services that are not reached in this time. */
export const STRAY_SCAN_MS: Millis = 5_000;
/** A check that is still running then is reported as unavailable, so that doctor gets the other results in time. */
export const INSPECTION_MS: Millis = HOST_CHECK_MS + 2_000;
/** Only a complete check clears a finding, so a periodic one gets this much more time. */
const SLOW_HOST_MS: Millis = 90_000;
/** This is shorter than the timeout of the call `host-summary`. */
const REINSPECT_MS: Millis = 3_000;

/** A directory changes when a file in it is replaced. */
const LOGIN_FILES = [
  '/etc/ssh',
  '/etc/ssh/sshd_config',
  '/etc/ssh/sshd_config.d',
  '/run/sshd.pid',
  ...['libvirtd', 'virtqemud'].flatMap((daemon) => [`/etc/libvirt/${daemon}.conf`, `/run/${daemon}.pid`]),
];
const NOTHING: Found = { silent: [], skewed: [], blocked: [] };

type Peer = HostSummary & {
  readonly node: string;
  readonly problem?: string;
  readonly offset?: ClockDifference;
};
type Found = ArgumentOf<'doctor-publish'>;
type DrbdFacts = Pick<MemberLook, 'drbd' | 'spareDrbd'>;

export interface HostWatch {
  readonly part: Omit<Part<'diagnostics'>, 'methods'>;
  readonly system: Inspection<HostFacts>;
  readonly key: Inspection<KeyFacts>;
  readonly drbd: Inspection<DrbdFacts>;
  readonly checks: Inspection<{ readonly problems: MemberLook['problems']; readonly isLate: boolean }>;
  readonly strays: Inspection<Awaited<ReturnType<Actions['findStrays']>>>;
  /** Compares this host with its peers now, and raises the faults that doctor has just found. */
  compare(found: Found): Promise<void>;
  readonly summary: CallHandlers<'host-summary'>['host-summary'];
}

export function createHostWatch(deps: PartContext): HostWatch {
  const { self, core, clock, state, config } = deps;
  const node = deps.nodeName(self);
  let byDoctor = NOTHING;
  /** The state of LOGIN_FILES on each peer, by its ID and its boot. */
  const logins = new Map<string, string | undefined>();
  let isReloaded = false;
  let pollsFrom = Infinity;
  let isStopped = false;
  let announced = '';
  let drbdProbeDue: Millis = 0;

  async function select(found: readonly (Finding | Condition)[]): Promise<readonly Raised[]> {
    const { redact } = createRedactor(await core.secrets());
    const status = deps.status();
    const shown = decisive(status);
    return found
      .filter((one) => !isReportedOtherwise(one, shown, status))
      .map((one) => {
        // A password may be a word that also occurs in a code or a name.
        const { code, kind, severity, area, node, check, ...texts }: Raised =
          'kind' in one ? one : raise(one);
        return { code, kind, severity, area, node, ...(check && { check }), ...mapTexts(texts, redact) };
      });
  }

  function inspection<Facts>(name: string, rules: InspectionRules<Facts>): Inspection<Facts> {
    return createInspection({ clock, limit: INSPECTION_MS, raised: deps.memo(name), select }, rules);
  }

  const system: HostWatch['system'] = inspection('system', {
    interval: 10 * MINUTE,
    read: () => deps.inspectHost?.(config().services),
    problems: (facts) => systemProblems(node, facts),
    unfinished: ({ silentAreas = [] }) => silentAreas.filter((area) => area !== 'clocks'),
  });

  const key: HostWatch['key'] = inspection('key', {
    interval: MINUTE,
    read: readKey,
    problems: (facts) => keyProblems(node, facts, peers.latest()?.find(({ hasKey }) => hasKey)?.node),
  });

  // The core monitors the resources of the services continuously.
  const drbd: HostWatch['drbd'] = inspection('drbd', {
    interval: 10 * MINUTE,
    read: readDrbd,
    problems: (facts) => drbdProblems(node, facts.drbd ?? [], facts.spareDrbd),
    unfinished: ({ drbd: found = [] }) => ('silent' in found ? 'all' : []),
  });

  const checks: HostWatch['checks'] = inspection('checks', {
    interval: 30 * MINUTE,
    extension: SLOW_HOST_MS,
    async read(isRequested) {
      const start = clock.now();
      const within = HOST_CHECK_MS + (isRequested ? 0 : SLOW_HOST_MS);
      const [problems = []] = await Promise.all([
        deps.checkHost?.({ text: state.configText, name: 'cluster.xml' }, config().services, within),
        isRequested && core.refreshFitness(),
      ]);
      return { problems, isLate: clock.now() - start >= within };
    },
    problems: ({ problems }) => problems.map((problem) => failedCheck(node, problem)),
    unfinished: ({ problems, isLate }) =>
      isLate ? 'all' : problems.flatMap(({ unfinished = [] }) => unfinished),
  });

  // The core probes for second copies periodically and acts on them, so this only covers the time until then.
  const strays: HostWatch['strays'] = inspection('strays', {
    interval: Infinity,
    read: () => core.findStrays(STRAY_SCAN_MS),
    problems: (found) => found.strays.map((stray) => strayCopy(node, stray, deps.status().services)),
  });

  const peers: Inspection<readonly Peer[]> = inspection('peers', {
    interval: 40_000,
    read: (isRequested) => askPeers(false, isRequested ? byDoctor.silent : []),
    problems: (all) =>
      all.flatMap(({ node: peer, problem, error, offset }): readonly (Finding | Condition)[] => {
        if (problem !== undefined) return [silentMember(peer, problem)];
        const isSkewed =
          [node, peer].some((one) => byDoctor.skewed.includes(one)) ||
          peers.conditions().some((one) => hasCode(one, 'clock.skew') && one.node === peer);
        return [
          ...(offset === undefined ? [] : clockProblems(node, peer, offset, isSkewed)),
          ...(error === undefined
            ? []
            : [finding('node.has-errors', peer, error, [run(peer, 'picket', 'status')])]),
        ];
      }),
  });

  const disks: Inspection<readonly Peer[]> = inspection('disks', {
    interval: MINUTE,
    async read(isRequested) {
      if (isRequested || !disks.hasFault()) return peers.latest();
      // The facts of either host may predate a change, so only new ones can confirm a difference.
      const [all] = await Promise.all([askPeers(true, []), system.run(false)]);
      return all;
    },
    problems: (all) => diskDifferences({ ...system.latest(), node }, all),
  });

  /** Checks whether a daemon started with the current key file could communicate with the other nodes. */
  async function readKey(): Promise<KeyFacts> {
    const path = config().heartbeat.auth;
    const keys = await deps.rereadKeys?.();
    if (keys === undefined) return { path, problem: '', foreign: [] };
    if ('problem' in keys) {
      const { problem, summary, steps } = keys;
      return { path, problem, summary, steps, foreign: [] };
    }
    return { path, problem: '', foreign: peersCutOffBy(keys, await core.peerKeys()) };
  }

  async function readDrbd(): Promise<DrbdFacts> {
    const found = await core.drbdStatus();
    if ('missing' in found) return {};
    const used = drbdResourcesOf(config().services);
    // A failure only matters if a service uses DRBD, and is then reported like a timeout.
    if ('problem' in found) return { drbd: used.length > 0 ? { ...found, silent: true } : found };
    const spareDrbd = found.flatMap(({ name, role, connections }) =>
      used.includes(name) || role === 'Primary' || connections.some(({ peerRole }) => peerRole === 'Primary')
        ? []
        : name,
    );
    return { drbd: found, ...(spareDrbd.length > 0 && { spareDrbd }) };
  }

  function askPeers(reinspect: boolean, silent: readonly Peer[]): Promise<readonly Peer[]> {
    const others = state.view?.members.filter(({ id }) => id !== self) ?? [];
    return Promise.all(
      others.map(async ({ id, incarnation }): Promise<Peer> => {
        const peer = deps.nodeName(id);
        const sent = clock.now();
        const reply =
          silent.find((one) => one.node === peer) ??
          (await deps.rpc().ask(id, 'host-summary', { reinspect }));
        if (!(reply instanceof Error)) {
          const boot = `${id} ${incarnation.boot}`;
          const before = logins.get(boot);
          // A login is too expensive to test every minute, so a change on the peer triggers the test.
          if (before && reply.logins && before !== reply.logins)
            deps.use('migrations', (part) => part.retest());
          logins.set(boot, reply.logins ?? before);
          const unsure = (clock.now() - sent) / 2;
          const offset = reply.wall && { ahead: Math.round(reply.wall + unsure - clock.wall()), unsure };
          return { ...reply, node: peer, ...(offset && { offset }) };
        }
        const { absence, problem } = reply.absent;
        return { node: peer, ...(absence === 'no-response' && { problem }) };
      }),
    );
  }

  const ports = inspection(
    'ports',
    portRules(deps, () => byDoctor.blocked),
  );
  const own = [system, key, drbd, checks, strays, disks, ports];

  /** Some errors of the core are not in the ledger, and the peers poll for them only once a minute. */
  function announceChange(): void {
    const codes = deps.use('status', (status) => status.localErrors())?.join() ?? announced;
    if (codes === announced) return;
    announced = codes;
    for (const { id } of state.view?.members ?? [])
      if (id !== self) void deps.rpc().ask(id, 'host-summary', { reinspect: false, hasChanged: true });
  }

  /** These operations pass through states that would otherwise be faults. */
  function isChanging(): boolean {
    return state.operations.some(({ kind }) =>
      ['storage', 'key-rotate', 'config-apply', 'node-change'].includes(kind),
    );
  }

  /** The core follows DRBD's events, so only a command shows that DRBD's commands are blocked or broken. */
  async function probeDrbd(): Promise<void> {
    if (clock.now() < drbdProbeDue) return;
    drbdProbeDue = clock.now() + MINUTE;
    const last = drbd.latest()?.drbd ?? [];
    if (!('problem' in last) && last.length + drbdResourcesOf(config().services).length === 0) return;
    if ('problem' in last || 'problem' in ((await readDrbd()).drbd ?? [])) await drbd.run(false);
  }

  async function poll(): Promise<void> {
    if (clock.now() < pollsFrom) return;
    announceChange();
    await probeDrbd();
    if (isReloaded && !isChanging()) {
      isReloaded = false;
      await checks.run(false);
    }
    for (const one of [peers, ...own])
      if (!isStopped && (!isChanging() || one.conditions().length > 0)) await one.runIfDue();
  }

  function begin(): void {
    pollsFrom = Math.min(pollsFrom, clock.now() + FIRST_DELAY_MS - POLL_MS / 2);
  }

  return {
    part: {
      poll,
      stop() {
        isStopped = true;
      },
      start() {
        // A simulated host has nothing to inspect.
        if (deps.inspectHost !== undefined) begin();
      },
      reloaded() {
        isReloaded = true;
      },
      warnings: () => own.flatMap((one) => one.conditions()),
      localWarnings: peers.conditions,
    },
    system,
    key,
    drbd,
    checks,
    strays,
    async compare(found) {
      byDoctor = found;
      await Promise.all([peers.run(true), ports.run(true)]);
      byDoctor = NOTHING;
      await disks.run(true);
      begin();
    },
    async summary({ reinspect, hasChanged }) {
      if (hasChanged && !isChanging()) void peers.run(false);
      if (reinspect) await waitAtMost(clock, REINSPECT_MS, system.run(false));
      const { volumes = [], backingDisks = [] } = system.latest() ?? {};
      const first = errorsOf(deps.recentStatus()).find((one) => !hasCode(one, 'node.has-errors'));
      const files = await Promise.all(
        LOGIN_FILES.map((path) => deps.ports.files.stat(path).catch(() => undefined)),
      );
      const hasKey = isUsableKey(key.latest());
      return {
        volumes,
        backingDisks,
        hasKey,
        logins: files.map((one) => one?.changed).join(),
        wall: Math.round(clock.wall()),
        ...(first && { error: first.summary ?? first.text }),
      };
    },
  };
}

function raise({ code, node = '', text: cause, steps, area, service, resource, check }: Finding): Raised {
  const raised = condition(code as HostFaultCode, { node, cause, steps, service, resource });
  return { ...raised, area, ...(check && { check }) };
}

/** `shown` lists the conditions that make the status not OK, so a problem is never dropped from an OK status. */
function isReportedOtherwise(
  one: Fault & Pick<Finding, 'isUnreplicated'>,
  shown: readonly Condition[],
  { node }: StatusDocument,
): boolean {
  return shown.some((other) => {
    if (hasCode(one, 'node.has-errors')) return other.code !== one.code;
    if (one.node !== node)
      return other.node === one.node && hasCode(other, 'reporting.failed', 'daemon.core-only');
    if (hasCode(one, 'service.stray'))
      return hasCode(other, 'service.failed') && other.service === one.service;
    if (!hasCode(one, 'drbd.disconnected', 'drbd.disk-unusable', 'drbd.io-suspended')) return false;
    if (hasCode(other, 'drbd.copy-unusable', 'drbd.split-brain', 'drbd.resume-failed'))
      return other.resource === one.resource;
    if (hasCode(other, 'resource.degraded', 'resource.not-ready')) return other.drbd === one.resource;
    return one.isUnreplicated && hasCode(other, 'node.offline', 'node.lost', 'view.missing');
  });
}
