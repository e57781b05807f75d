/** The JSON schemas of what the control API answers, as src/api/types/status.ts and commands.ts define it. */

const text = { type: 'string' };
const whole = { type: 'integer' };
const flag = { type: 'boolean' };
const textOrNull = { type: ['string', 'null'] };
const ms = { type: 'number', description: 'Milliseconds' };
const msOrNull = { type: ['number', 'null'] };
const wallMs = { type: 'number', description: 'Wall-clock milliseconds since 1970' };
const wallMsOrNull = { type: ['number', 'null'], description: 'Wall-clock milliseconds since 1970' };
const list = (items: object): object => ({ type: 'array', items });
const oneOf = (...values: readonly string[]): object => ({ enum: values });

/** All properties are required unless listed in `optional`. Fields are only ever added, so others may appear. */
function object(properties: Readonly<Record<string, object>>, optional: readonly string[] = []): object {
  return {
    type: 'object',
    required: Object.keys(properties).filter((name) => !optional.includes(name)),
    properties,
  };
}

const ref = (name: string): object => ({ $ref: `#/components/schemas/${name}` });

const RESULT_CODES = [
  'SUCCESS',
  'FAIL',
  'ABORT',
  'NOSERVICE',
  'AGAIN',
  'DEPEND',
  'INVAL',
  'QUORUM',
  'RUN',
  'FROZEN',
  'NODE',
  'FENCE',
  'DOMAIN',
  'EXCL',
  'RELO',
  'PERM',
];

const VIEW = object({
  epoch: whole,
  members: list(text),
  coordinator: text,
  quorate: flag,
  mayStart: flag,
  reason: text,
});

const LINK = object({
  name: text,
  address: text,
  up: flag,
  silentFor: { type: ['number', 'null'], description: 'Milliseconds since the last heartbeat' },
  reason: text,
});

const SERVICE_PART = object({ resource: text, state: oneOf('stopped', 'retried', 'may-run'), why: text });

const MIGRATION = object({
  to: text,
  by: oneOf('operator', 'picket'),
  since: wallMs,
  percent: { type: ['number', 'null'], description: '0 to 100; null while nobody can tell' },
  words: text,
});

const HEALTH = object({
  name: text,
  state: oneOf('ok', 'failing', 'unknown'),
  since: wallMsOrNull,
  why: text,
});

const REBOOT = object({ who: text, since: wallMs, failed: textOrNull, reset: text }, ['reset']);

const FENCING = object({
  armed: oneOf('yes', 'partly', 'no', 'unknown'),
  why: text,
  proven: {
    oneOf: [
      object({ at: wallMs, by: oneOf('test', 'fence'), ms: { type: ['number', 'null'] } }),
      { type: 'null' },
    ],
  },
});

const LOCKSPACE = object({
  name: text,
  state: oneOf('running', 'blocked'),
  nodes: list(text),
  waitsFor: { ...list(text), description: 'Nodes that have to be proven off or to answer before it goes on' },
  since: wallMs,
  why: text,
});

const FENCE_PATH = object({
  device: text,
  method: text,
  from: text,
  ok: flag,
  result: text,
  right: oneOf('yes', 'no', 'unseen'),
  belongs: oneOf('yes', 'no', 'unseen'),
  ms: { type: ['number', 'null'], description: 'Milliseconds that its status took' },
});

const STEPS = { ...list(ref('Step')), description: 'The commands that the text proposes' };

const CONDITIONS = [
  object({ kind: { const: 'node-is-off' }, node: text }),
  object({ kind: { const: 'service-is-stopped' }, service: text, nodes: list(text) }),
  object({ kind: { const: 'repaired' }, what: text }),
];

const PERCENTILES = object({ count: whole, p50: ms, p99: ms, max: ms });

const TIMING = object({
  keepalive: ms,
  warntime: ms,
  deadtime: ms,
  longestPause: ms,
  failedSends: whole,
  links: list(object({ node: text, link: text, roundTrip: PERCENTILES, late: PERCENTILES })),
  proposal: { oneOf: [object({ warntime: ms, deadtime: ms }), { type: 'null' }] },
});

export const SCHEMAS = {
  StatusDocument: object(
    {
      version: text,
      cluster: text,
      configVersion: whole,
      configDigest: { type: 'string', description: 'SHA-256 of the text of that version' },
      node: text,
      nodeId: whole,
      at: wallMs,
      state: oneOf('joining', 'member', 'leaving'),
      view: { oneOf: [VIEW, { type: 'null' }] },
      viewEnded: { ...wallMs, description: 'Without a view: when the last one ended' },
      nodes: list(ref('NodeStatus')),
      services: list(ref('ServiceStatus')),
      fences: list(ref('FenceStatus')),
      lastFailover: ref('FailoverStatus'),
      eventsAfter: { ...whole, description: 'Events of this run of the daemon have a higher sequence' },
      waits: list(ref('Wait')),
      warnings: list(text),
      degraded: {
        ...list(object({ service: text, resource: text, why: text, percent: { type: ['number', 'null'] } })),
        description: 'Resources that run on this node, but not well',
      },
      advice: {
        ...list(
          object({ warning: text, steps: STEPS, node: text, deviceFault: text, since: wallMs }, [
            'node',
            'deviceFault',
            'since',
          ]),
        ),
        description: 'More about some of the warnings: commands, and since when they stand',
      },
      lockspaces: list(LOCKSPACE),
      witness: ref('WitnessStatus'),
      locked: ref('Said'),
      maintenance: ref('Said'),
      timing: TIMING,
    },
    [
      ...['configDigest', 'degraded', 'lastFailover', 'advice', 'lockspaces', 'witness', 'locked'],
      ...['eventsAfter', 'maintenance', 'timing', 'viewEnded'],
    ],
  ),
  WitnessStatus: object({
    address: text,
    port: whole,
    votes: whole,
    reachable: flag,
    silentFor: { type: ['number', 'null'], description: 'Milliseconds since its last answer' },
    holders: list(text),
    ours: flag,
    since: wallMsOrNull,
    why: text,
  }),
  Said: object({ who: text, since: wallMs }),
  NodeStatus: object(
    {
      id: whole,
      name: text,
      local: flag,
      standing: text,
      peer: oneOf('self', 'unknown', 'up', 'late', 'dead', 'left'),
      version: text,
      since: wallMs,
      why: text,
      steps: STEPS,
      links: list(LINK),
      standby: ref('Said'),
      reboot: REBOOT,
      health: list(HEALTH),
      fencing: FENCING,
      watchdog: ref('WatchdogStatus'),
    },
    ['steps', 'version', 'standby', 'reboot', 'health', 'fencing', 'watchdog'],
  ),
  WatchdogStatus: object({
    armed: flag,
    timeout: { type: ['number', 'null'], description: 'Milliseconds; null while it is not armed' },
    fed: wallMsOrNull,
    why: text,
  }),
  ServiceStatus: object(
    {
      id: text,
      state: text,
      owner: textOrNull,
      lastOwner: textOrNull,
      frozen: flag,
      frozenBy: ref('Said'),
      disabledBy: ref('Said'),
      only: text,
      partial: list(SERVICE_PART),
      migration: MIGRATION,
      notTo: list(object({ node: text, at: wallMs, why: text })),
      restarts: whole,
      lastKnown: object({ state: text, owner: textOrNull, at: wallMs }),
      unsteady: object({ node: text, since: wallMs, last: wallMs, count: whole, why: text }),
      since: wallMs,
      why: text,
      steps: STEPS,
    },
    ['frozenBy', 'disabledBy', 'only', 'partial', 'migration', 'notTo', 'unsteady', 'lastKnown', 'steps'],
  ),
  FenceStatus: object(
    {
      id: text,
      node: text,
      state: oneOf('waiting', 'running', 'fenced', 'retrying', 'called-off'),
      by: text,
      method: text,
      device: text,
      why: text,
      asked: flag,
      agentMs: { type: ['number', 'null'], description: 'Milliseconds spent in fence agents' },
      began: wallMs,
      ended: wallMsOrNull,
      attempts: whole,
      lastError: text,
      evidence: text,
      retryAt: wallMsOrNull,
    },
    ['device', 'why', 'asked', 'agentMs', 'retryAt'],
  ),
  FailoverStatus: object(
    {
      id: text,
      node: text,
      at: { ...wallMs, description: 'Last heartbeat of the node; its loss, where `notice` is null' },
      asked: { type: 'boolean', description: 'An operator asked for the fence' },
      hostAnswered: { type: 'boolean', description: 'Its host still answered ping after that' },
      hostSilent: { type: 'boolean', description: 'Its host did not answer ping either' },
      mute: { type: 'boolean', description: 'Nor did its fence device, for a time' },
      deaf: { type: 'boolean', description: 'It was heard, and did not hear the others' },
      foundOff: {
        type: 'boolean',
        description: 'Its power was off before any fence device was told to switch',
      },
      confirmed: { type: 'boolean', description: 'An operator confirmed that it was off' },
      why: { type: 'string', description: 'Why it was lost, where that was not its silence alone' },
      notice: { ...msOrNull, description: 'From the last heartbeat to the loss, ms' },
      delay: { ...msOrNull, description: 'From the loss to the first order to a fence device, ms' },
      fence: { ...msOrNull, description: 'From then to the proof that the node is off, ms' },
      start: { ...msOrNull, description: 'From the proof until the last service had started, ms' },
      services: list(object({ service: text, node: text })),
    },
    ['hostAnswered', 'hostSilent', 'mute', 'deaf', 'foundOff', 'confirmed', 'why'],
  ),
  Wait: object(
    {
      what: text,
      service: text,
      since: wallMs,
      until: wallMsOrNull,
      retries: { ...flag, description: 'At `until` it is tried again, which may fail as well' },
      ends: text,
      steps: STEPS,
    },
    ['service', 'retries', 'steps'],
  ),
  Step: object(
    {
      command: { ...list(text), description: 'Program and arguments, as typed' },
      on: { type: 'string', description: 'The node on which to type it; any, where it is absent' },
      condition: { oneOf: CONDITIONS, description: 'What a person has to make sure of before' },
    },
    ['on', 'condition'],
  ),
  ClusterEvent: object(
    {
      sequence: whole,
      at: wallMs,
      name: text,
      node: text,
      service: text,
      failover: text,
      message: text,
      data: { type: 'object' },
      clockStep: {
        type: 'number',
        description: "Milliseconds by which the host's clock was set since the event before",
      },
    },
    ['node', 'service', 'failover', 'data', 'clockStep'],
  ),
  CommandResult: object({ code: { enum: RESULT_CODES }, message: text, owner: textOrNull, steps: STEPS }, [
    'steps',
  ]),
  FenceTestResult: object({
    code: { enum: RESULT_CODES },
    message: text,
    owner: textOrNull,
    paths: list(FENCE_PATH),
  }),
  ReloadResult: object({ ok: flag, message: text, problems: list(text) }),
  RestartResult: object({ ok: flag, message: text }),
  DrbdFencePeerResult: object({ outcome: { enum: ['fenced', 'connected', 'frozen'] }, message: text }),
  Explanation: object(
    {
      service: text,
      state: text,
      owner: textOrNull,
      why: text,
      steps: STEPS,
      waits: textOrNull,
      rules: list(text),
      nodes: list(object({ node: text, eligible: flag, owner: flag, reasons: list(text) })),
    },
    ['steps'],
  ),
  Why: object({
    about: oneOf('service', 'node'),
    name: text,
    is: text,
    since: wallMsOrNull,
    because: list(text),
    next: list(object({ text, steps: STEPS })),
    known: list(object({ at: wallMs, text })),
  }),
  Problem: object(
    {
      type: { const: 'about:blank' },
      title: text,
      status: whole,
      detail: text,
      code: { enum: RESULT_CODES },
      owner: textOrNull,
      steps: STEPS,
      problems: list(text),
    },
    ['code', 'owner', 'steps', 'problems'],
  ),
};
