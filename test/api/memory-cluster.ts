/** A fake cluster behind the control API. It records commands, and the test sets its responses. */

import type { ClusterControl, ConfigRestoreCommand } from '#src/api/operations.ts';
import type {
  CancelMigrationCommand,
  CommandResult,
  ConfigPushCommand,
  ConfirmDownCommand,
  DrbdFencePeerCommand,
  DrbdFencePeerResult,
  DrbdSyncedCommand,
  FenceCommand,
  FenceTestCommand,
  FenceTestResult,
  RestrictCommand,
  ServiceCommand,
} from '#src/api/types/commands.ts';
import type {
  ConfigCheck,
  ConfigDiff,
  ConfigDocument,
  ConfigPushResult,
  ReloadResult,
} from '#src/api/types/config-results.ts';
import type { DoctorResult } from '#src/api/types/doctor.ts';
import type { GuestAddCommand } from '#src/api/types/guest-commands.ts';
import type { GuestAddResult, GuestsResult } from '#src/api/types/guest-results.ts';
import type { MovePlan } from '#src/api/types/move-plans.ts';
import type { PlanResult } from '#src/api/types/reboots.ts';
import type { Explanation } from '#src/api/types/shared-status.ts';
import type { ShutdownCommand } from '#src/api/types/shutdown.ts';
import type { ClusterEvent, StatusDocument, Why } from '#src/api/types/status.ts';
import { renderMetrics } from '#src/reporting/metrics/render.ts';

export type ReceivedCommand =
  | ({ readonly kind: 'service' } & ServiceCommand)
  | ({ readonly kind: 'cancel-migration' } & CancelMigrationCommand)
  | ({ readonly kind: 'fence' } & FenceCommand)
  | ({ readonly kind: 'fence-test' } & FenceTestCommand)
  | ({ readonly kind: 'confirm-down' } & ConfirmDownCommand)
  | { readonly kind: 'reboot-plan' | 'reboot-all' | 'reboot-cancel' | 'drill' }
  | { readonly kind: 'move-plan' | 'standby-plan' | 'rebalance-plan' | 'rebalance' | 'rebalance-cancel' }
  | ({ readonly kind: 'shutdown' | 'shutdown-cancel' } & ShutdownCommand)
  | ({ readonly kind: 'restrict' } & RestrictCommand)
  | ({ readonly kind: 'drbd-fence-peer' } & DrbdFencePeerCommand)
  | ({ readonly kind: 'drbd-synced' } & DrbdSyncedCommand)
  | ({ readonly kind: 'config-push' } & ConfigPushCommand)
  | ({ readonly kind: 'config-restore' } & ConfigRestoreCommand)
  | { readonly kind: 'explain'; readonly service: string }
  | { readonly kind: 'guests'; readonly names: readonly string[] }
  | ({ readonly kind: 'guest-add' } & GuestAddCommand)
  | { readonly kind: 'reload'; readonly wait: boolean }
  | { readonly kind: 'restart' };

export interface MemoryCluster extends ClusterControl {
  readonly received: ReceivedCommand[];
  document: StatusDocument;
  /** Determines the result of the next commands. */
  outcome: (reports: ReceivedCommand) => CommandResult | Promise<CommandResult>;
  /** The response to DRBD. If undefined, the request never completes. */
  drbdOutcome: DrbdFencePeerResult['outcome'] | undefined;
  reloadResult: ReloadResult;
  pushResult: ConfigPushResult;
  guestsResult: GuestsResult;
  doctorResult: DoctorResult;
  guestAddResult: GuestAddResult;
  testResult: FenceTestResult;
  emit(event: Omit<ClusterEvent, 'sequence'>): void;
  listeners(): number;
}

export function memoryCluster(document: StatusDocument): MemoryCluster {
  const kept: ClusterEvent[] = [];
  const listeners = new Set<(event: ClusterEvent) => void>();
  const cluster: MemoryCluster = {
    received: [],
    document,
    outcome: () => ({ code: 'SUCCESS', message: '', owner: 'node1' }),
    drbdOutcome: 'frozen',
    reloadResult: { ok: true, message: 'version 10 is active', problems: [] },
    testResult: {
      code: 'INVAL',
      message: 'node1 has no fence method in cluster.xml',
      owner: null,
      paths: [],
    },
    pushResult: { ok: true, code: 'SUCCESS', message: 'version 10 is active', problems: [] },
    guestsResult: { nodes: [], guests: [] },
    guestAddResult: {
      ok: true,
      code: 'SUCCESS',
      message: 'version 10 is active',
      problems: [],
      report: null,
      diff: [],
      digest: 'abc',
    },
    doctorResult: { nodes: [], guests: 1 },
    notifyTest: () => Promise.resolve({ nodes: [] }),
    replication: () => Promise.resolve({ nodes: [] }),
    doctor: { look: () => Promise.resolve(cluster.doctorResult) },
    report: { ask: () => Promise.resolve({ problem: 'no report here' }) },
    guests: {
      addSeveral: async () => ({ ok: true, message: '', problems: [], digest: '', results: [] }),
      devices: () => Promise.resolve({ nodes: [] }),
      acceptDevices: async () => ({ code: 'SUCCESS', message: '', owner: null, differences: [] }),
      storedState: async () => ({ ok: true, message: '', definition: '', firmware: '' }),
      definition: async (name) => ({ ok: true, code: 'SUCCESS', message: '', definition: name, digest: '' }),
      edit: async ({ text, dryRun }) => {
        return { ok: true, code: 'SUCCESS', message: '', problems: [], definition: text, changed: !dryRun };
      },
      claimDisks: async (name) => ({ allowed: name === 'mine', message: `a disk of ${name} is in use` }),
      mayStart: async (name, coming) => ({
        allowed: (name === 'mine') !== coming,
        message: `${name} is vm:${name}`,
      }),
      look: (names) => {
        cluster.received.push({ kind: 'guests', names });
        return Promise.resolve(cluster.guestsResult);
      },
      add: (command) => {
        cluster.received.push({ kind: 'guest-add', ...command });
        return Promise.resolve(cluster.guestAddResult);
      },
    },
    config: {
      push: (command) => {
        cluster.received.push({ kind: 'config-push', ...command });
        return Promise.resolve(cluster.pushResult);
      },
      restore: (command) => {
        cluster.received.push({ kind: 'config-restore', ...command });
        return Promise.resolve(cluster.pushResult);
      },
      diff: (text, name) => Promise.resolve(text === 'broken' ? brokenFile(name) : DIFF),
      check: () => Promise.resolve(CHECK),
      recheck: () => Promise.resolve(),
      show: (version) => Promise.resolve(version === undefined || version === 9 ? CONFIG : undefined),
      history: () => {
        const { digest, by, why } = CONFIG;
        return Promise.resolve([{ version: 9, digest, at: 1_800_000_000_000, by, why, inUse: true }]);
      },
    },
    status: () => cluster.document,
    metrics: () => renderMetrics(cluster),
    events: (after) => kept.filter((event) => event.sequence > after),
    onEvent: (listener) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    service: (command) => act({ kind: 'service', ...command }),
    cancelMigration: (command) => act({ kind: 'cancel-migration', ...command }),
    fence: (command) => act({ kind: 'fence', ...command }),
    fenceTest: (command) => {
      cluster.received.push({ kind: 'fence-test', ...command });
      return Promise.resolve(cluster.testResult);
    },
    confirmDown: (command) => act({ kind: 'confirm-down', ...command }),
    explain: async (service) =>
      service === 'service:web'
        ? { ...(await cluster.outcome({ kind: 'explain', service })), explanations: [EXPLANATION] }
        : { code: 'NOSERVICE', message: `unknown service ${service}`, owner: null, explanations: [] },
    why: async (name) =>
      name === 'service:web'
        ? { code: 'SUCCESS', message: '', owner: null, answers: [WHY] }
        : { code: 'NOSERVICE', message: `unknown node or service ${name}`, owner: null, answers: [] },
    drbd: {
      fencePeer: (command) => {
        cluster.received.push({ kind: 'drbd-fence-peer', ...command });
        const outcome = cluster.drbdOutcome;
        return outcome === undefined
          ? new Promise(() => {})
          : Promise.resolve({ outcome, message: 'because' });
      },
      useAllData: () => Promise.resolve({ code: 'SUCCESS', message: 'accepted', owner: null }),
      useData: () => Promise.resolve({ code: 'SUCCESS', message: 'accepted', owner: null }),
      synced: (command) => void cluster.received.push({ kind: 'drbd-synced', ...command }),
    },
    plans: {
      move: (command) => movePlan({ kind: 'move-plan', ...command }),
      standby: (command) => movePlan({ kind: 'standby-plan', ...command }),
      rebalance: () => movePlan({ kind: 'rebalance-plan' }),
    },
    rebalance: (command) => act({ kind: 'rebalance', ...command }),
    cancelRebalance: (command) => act({ kind: 'rebalance-cancel', ...command }),
    reboots: {
      plan: (command) => plan({ kind: 'reboot-plan', ...command }),
      all: (command) => plan({ kind: 'reboot-all', ...command }),
      drill: (command) => plan({ kind: 'drill', ...command }),
      cancel: () => act({ kind: 'reboot-cancel' }),
    },
    shutdown: {
      plan: async () => ({
        nodes: ['node1', 'node2'],
        stops: [[{ service: 'service:web', node: 'node1' }]],
        warnings: ['all services stay stopped until you run: picket unlock'],
        refusal: null,
      }),
      begin: (command) => act({ kind: 'shutdown', ...command }),
      cancel: (command) => act({ kind: 'shutdown-cancel', ...command }),
    },
    restrict: (command) => act({ kind: 'restrict', ...command }),
    reload: (wait = true) => {
      cluster.received.push({ kind: 'reload', wait });
      return Promise.resolve(cluster.reloadResult);
    },
    operations: {
      begin: async () => ({ state: 'done', message: 'the operation may proceed', problems: [] }),
      end: async () => ({ code: 'SUCCESS', message: 'the operation has ended', owner: null }),
    },
    backups: {
      report: async () => ({ code: 'SUCCESS', message: 'recorded', owner: null }),
      claim: async ({ guests }) => ({ code: 'SUCCESS', message: 'granted', owner: null, due: guests }),
      misconfigured: () => {},
      endSchedule: async (target) => ({ code: 'SUCCESS', message: `ended ${target}`, owner: null }),
    },
    webLinks: {
      list: async () => ({ cluster: 'memory', node: 'node1', quorum: 'present', links: [], suspended: [] }),
      issue: async () => ({ code: 'FAIL', message: 'this cluster has no ledger', owner: null }),
      revoke: async () => ({ code: 'SUCCESS', message: 'revoked', owner: null, revoked: [] }),
      record: () => {},
    },
    rolling: {
      applyConfig: async () => ({ state: 'done', message: 'version 7 is already active', problems: [] }),
      rotateKey: async () => ({
        state: 'refused',
        message: 'a key rotation requires all nodes',
        problems: [],
      }),
    },
    restart: () => {
      cluster.received.push({ kind: 'restart' });
      return Promise.resolve({ ok: true, message: 'picketd on node1 is restarting; services keep running' });
    },
    emit: (event) => {
      const full = { ...event, sequence: kept.length + 1 };
      kept.push(full);
      for (const listener of listeners) listener(full);
    },
    listeners: () => listeners.size,
  };
  const act = async (reports: ReceivedCommand): Promise<CommandResult> => {
    cluster.received.push(reports);
    return await cluster.outcome(reports);
  };
  const movePlan = async (command: ReceivedCommand): Promise<MovePlan> => ({
    moves: [],
    stays: [],
    warnings: [],
    ...(await act(command)),
  });
  const plan = async (command: ReceivedCommand): Promise<PlanResult> => ({
    nodes: [],
    warnings: [],
    ...(await act(command)),
  });
  return cluster;
}

const WHY: Why = {
  about: 'service',
  name: 'service:web',
  is: 'is down',
  since: 1_800_000_000_000,
  because: ['node2, where it ran, is lost', 'it will start on node1 as soon as node2 is fenced'],
  next: [
    {
      text: 'if you have verified that node2 is powered off, run: picket confirm-down node2',
      steps: [
        { command: ['picket', 'confirm-down', 'node2'], condition: { kind: 'node-is-off', node: 'node2' } },
      ],
    },
  ],
  known: [{ at: 1_800_000_000_000, text: 'node2 was lost: stopped responding' }],
};

const EXPLANATION: Explanation = {
  service: 'service:web',
  state: 'started',
  owner: 'node1',
  why: 'started on node1',
  waits: null,
  rules: ['failover domain prefer_n01: node1 (1), node2 (2)', 'depends on service:storage, on the same node'],
  nodes: [
    {
      node: 'node1',
      eligible: true,
      owner: true,
      reasons: ['priority 1 in failover domain prefer_n01', 'owns it'],
    },
    {
      node: 'node2',
      eligible: false,
      owner: false,
      reasons: ['depends on service:storage, which is on node1'],
    },
  ],
};

const NINE = { version: 9, digest: '9'.repeat(64) };

const CONFIG: ConfigDocument = {
  ...NINE,
  inUse: true,
  since: 1_800_000_000_000,
  by: 'root on node1',
  why: 'more memory',
  text: '<cluster name="an-cluster" config_version="9">\n</cluster>\n',
  file: { path: '/etc/picket/cluster.xml', version: 10, digest: 'a'.repeat(64) },
  changing: ['service:web'],
  stored: '/var/lib/picket/config/9-0123.xml',
};

const CHECK: ConfigCheck = {
  nodes: [
    {
      node: 'node2',
      problems: [
        {
          severity: 'warning',
          file: 'cluster.xml',
          line: 9,
          column: 5,
          path: '/cluster/rm',
          message: 'script "s": program /opt/x does not exist',
          hint: 'install it',
        },
      ],
      reason: null,
    },
    { node: 'node3', problems: null, reason: 'it is not a member of the cluster' },
  ],
};

const DIFF: ConfigDiff = {
  ok: true,
  from: NINE,
  to: { version: 10, digest: 'a'.repeat(64) },
  problems: [],
  objections: [],
  services: [
    {
      service: 'service:web',
      change: 'changed',
      owner: 'node1',
      stop: ['ip:10.0.0.1'],
      start: ['ip:10.0.0.1'],
      reconfigure: [],
      changed: [{ resource: 'ip:10.0.0.1', attributes: ['nic'] }],
      settings: ['max_restarts'],
      leftAlone: false,
    },
  ],
  others: ['how node2 is fenced'],
};

function brokenFile(name: string): ConfigDiff {
  const problems = [`${name}:1:1: error: the file is not XML`];
  return { ok: false, from: NINE, to: null, problems, objections: [], services: [], others: [] };
}
