/**
 * Talks to picketd over its unix socket, for the command line and for tests. Every call ends within a bound; every
 * failure is a ControlError whose message can be shown to an administrator as it is.
 */

import { type IncomingMessage, type RequestOptions, request } from 'node:http';
import type {
  CommandResult,
  ConfirmDownCommand,
  DrbdFencePeerCommand,
  DrbdFencePeerResult,
  DrbdSyncedCommand,
  DrbdUseDataCommand,
  FenceCommand,
  FenceTestCommand,
  FenceTestResult,
  ReloadResult,
  RestartResult,
  RestrictCommand,
  RestrictVerb,
  ServiceCommand,
} from '#src/api/types/commands.ts';
import type { DoctorResult } from '#src/api/types/doctor.ts';
import type {
  GuestAddCommand,
  GuestAddResult,
  GuestsResult,
  GuestVerdict,
} from '#src/api/types/guest-commands.ts';
import type { ResultCode } from '#src/api/types/result-code.ts';
import type { ClusterEvent, Explanation, StatusDocument, Why } from '#src/api/types/status.ts';
import type { Millis } from '#src/host/ports.ts';
import { asControlError, ControlError } from './client-error.ts';
import { type ConfigClient, createConfigClient } from './config-client.ts';
import { createReportClient, type ReportClient } from './report-client.ts';

export interface ControlClient extends ConfigClient, DrbdClient, GuestClient, ReportClient {
  status(): Promise<StatusDocument>;
  /** Kept events with a sequence greater than `after`, oldest first. */
  events(after: number): Promise<readonly ClusterEvent[]>;
  /** Metrics in the text format of Prometheus. */
  metrics(): Promise<string>;
  /**
   * Calls `onEvent` for each event; with `after`, first for the kept ones after it. `connected` is called once the
   * stream is open. Resolves when `signal` aborts; rejects with ControlError when the daemon goes away.
   */
  follow(options: FollowOptions, onEvent: (event: ClusterEvent) => void): Promise<void>;
  /** Resolves with the result, also of a refused or failed command. The answer comes when the command is done. */
  service(command: ServiceCommand): Promise<CommandResult>;
  /** Where the service could run and why; one answer per instance. Rejects with ControlError for an unknown service. */
  explain(service: string): Promise<readonly Explanation[]>;
  /** Why a service or node is as it is. Rejects with ControlError for an unknown name. */
  why(name: string): Promise<readonly Why[]>;
  fence(command: FenceCommand): Promise<CommandResult>;
  /** Resolves with what was found, good or not. Rejects with ControlError when the test could not be run. */
  fenceTest(command: FenceTestCommand): Promise<FenceTestResult>;
  confirmDown(command: ConfirmDownCommand): Promise<CommandResult>;
  /** Standby, reboot, lock, maintenance. */
  restrict(command: RestrictCommand): Promise<CommandResult>;
  /** Without `wait` it resolves before the services follow the new configuration; older daemons always wait. */
  reload(wait?: boolean): Promise<ReloadResult>;
  /** How every member and its host are. Rejects with ControlError, also after DOCTOR_WITHIN. */
  doctor(): Promise<DoctorResult>;
  /** Rejects with ControlError when the daemon does not restart now. */
  restart(): Promise<RestartResult>;
}

export interface FollowOptions {
  readonly after?: number;
  readonly signal?: AbortSignal;
  readonly connected?: () => void;
}

export const DEFAULT_SOCKET = '/run/picket/control.sock';

/** Deadline for a question: it is answered from memory, so a daemon that takes longer hangs. */
const ANSWER_WITHIN: Millis = 10_000;
/** Last resort for an operation, which may take as long as its agents' timeouts; the daemon itself ends it before. */
const OPERATION_WITHIN: Millis = 3_600_000;
/** Longest silence of the event stream: three of its keepalive comments. */
const SILENCE: Millis = 45_000;

/** Deadline for the members' looks at themselves, which end earlier. */
const DOCTOR_WITHIN: Millis = 30_000;

/** Questions fall back to `status.sock` beside `socketPath` where the user may not open the latter. */
export function createControlClient(socketPath: string): ControlClient {
  const readOnlyPath = socketPath.replace(/[^/]*$/, 'status.sock');
  const ask = async (path: string): Promise<unknown> => {
    try {
      return await exchange(socketPath, { path, timeout: ANSWER_WITHIN });
    } catch (error) {
      if (!(error instanceof ControlError) || error.kind !== 'denied') throw error;
      return await exchange(readOnlyPath, { path, timeout: ANSWER_WITHIN }).catch(() =>
        Promise.reject(error),
      );
    }
  };
  const within = (path: string, body: object, timeout: Millis): Promise<unknown> =>
    exchange(socketPath, { path, method: 'POST', timeout }, JSON.stringify(body));
  const command = async (path: string, body: object): Promise<CommandResult> => {
    try {
      return (await order(socketPath, path, body)) as CommandResult;
    } catch (error) {
      if (error instanceof ControlError && typeof error.problem?.['code'] === 'string') {
        const owner = error.problem['owner'];
        const code = error.problem['code'] as ResultCode;
        const steps = error.problem['steps'];
        return {
          code,
          message: error.message,
          owner: typeof owner === 'string' ? owner : null,
          ...(Array.isArray(steps) && { steps }),
        };
      }
      throw error;
    }
  };
  return {
    status: async () => (await ask('/v1/status')) as StatusDocument,
    events: async (after) =>
      ((await ask(`/v1/events?after=${after}`)) as { readonly events: readonly ClusterEvent[] }).events,
    metrics: async () => {
      const from = (path: string): Promise<unknown> =>
        exchange(path, { path: '/metrics', timeout: ANSWER_WITHIN }, undefined, String);
      // Where they are made by another thread than that which sends the heartbeats.
      return (await from(readOnlyPath).catch(() => from(socketPath))) as string;
    },
    follow: (options, onEvent) => follow(socketPath, readOnlyPath, options, onEvent),
    service: ({ verb, service, ...rest }) =>
      command(`/v1/services/${encodeURIComponent(service)}/${verb}`, rest),
    fence: ({ node, action }) => command(`/v1/nodes/${encodeURIComponent(node)}/fence`, { action }),
    fenceTest: async ({ node, ...rest }) =>
      (await order(socketPath, `/v1/nodes/${encodeURIComponent(node)}/fence-test`, rest)) as FenceTestResult,
    confirmDown: ({ node, ...rest }) => command(`/v1/nodes/${encodeURIComponent(node)}/confirm-down`, rest),
    explain: async (service) => {
      const answer = await ask(`/v1/services/${encodeURIComponent(service)}/explain`);
      return (answer as { readonly explanations: readonly Explanation[] }).explanations;
    },
    why: async (name) => {
      const answer = await ask(`/v1/why/${encodeURIComponent(name)}`);
      return (answer as { readonly answers: readonly Why[] }).answers;
    },
    restrict: ({ verb, node = '', ...rest }) => {
      const { path, body } = restrictRoute(verb, node);
      return command(path, { ...rest, ...body });
    },
    ...createConfigClient(
      (path) => exchange(socketPath, { path, timeout: ANSWER_WITHIN }),
      (path, body) => order(socketPath, path, body),
    ),
    ...createGuestClient(ask, (path, body, timeout) => order(socketPath, path, body, timeout)),
    ...createDrbdClient(within),
    ...createReportClient(within),
    reload: (wait = true) => reload(socketPath, wait),
    doctor: async () => (await order(socketPath, '/v1/doctor', {}, DOCTOR_WITHIN)) as DoctorResult,
    restart: async () => (await order(socketPath, '/v1/restart', {})) as RestartResult,
  };
}

function restrictRoute(
  verb: RestrictVerb,
  node: string,
): { readonly path: string; readonly body: Readonly<Record<string, unknown>> } {
  switch (verb) {
    case 'standby':
    case 'online':
    case 'reboot':
      return { path: `/v1/nodes/${encodeURIComponent(node)}/${verb}`, body: {} };
    case 'lock':
    case 'unlock':
      return { path: `/v1/${verb}`, body: {} };
    case 'maintenance-on':
    case 'maintenance-off':
      return { path: '/v1/maintenance', body: { on: verb === 'maintenance-on' } };
  }
}

async function reload(socketPath: string, wait: boolean): Promise<ReloadResult> {
  try {
    return (await order(socketPath, `/v1/reload${wait ? '' : '?wait=false'}`, {})) as ReloadResult;
  } catch (error) {
    if (error instanceof ControlError && error.problem?.['status'] === 422) {
      const problems = error.problem['problems'];
      return { ok: false, message: error.message, problems: Array.isArray(problems) ? problems : [] };
    }
    throw error;
  }
}

function order(
  socketPath: string,
  path: string,
  body: object,
  timeout: Millis = OPERATION_WITHIN,
): Promise<unknown> {
  return exchange(socketPath, { path, method: 'POST', timeout }, JSON.stringify(body));
}

/** Sends one request and reads its answer, JSON by default. Rejects with ControlError, also for a problem document. */
async function exchange(
  socketPath: string,
  options: RequestOptions,
  body?: string,
  parse: (text: string) => unknown = JSON.parse,
): Promise<unknown> {
  try {
    const response = await connect(socketPath, options, body);
    const text = await readAll(response);
    if (response.statusCode === 200) return parse(text);
    throw refusal(response.statusCode ?? 0, text);
  } catch (error) {
    throw asControlError(error, socketPath);
  }
}

function connect(socketPath: string, options: RequestOptions, body?: string): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const headers = body === undefined ? {} : { 'content-type': 'application/json' };
    const sent = request({ ...options, socketPath, agent: false, headers }, resolve);
    sent.on('timeout', () => sent.destroy(new ControlError('timeout', timeoutText(options.timeout ?? 0))));
    sent.on('error', reject);
    sent.end(body);
  });
}

function timeoutText(after: Millis): string {
  return `picketd did not answer within ${after / 1000} s. Look at: systemctl status picket, journalctl -u picket`;
}

async function readAll(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of response as AsyncIterable<Buffer>) chunks.push(chunk);
  return Buffer.concat(chunks).toString('utf8');
}

function refusal(status: number, text: string): ControlError {
  try {
    const document = JSON.parse(text) as Readonly<Record<string, unknown>>;
    const detail = typeof document['detail'] === 'string' ? document['detail'] : `HTTP status ${status}`;
    return new ControlError('refused', detail, document);
  } catch {
    return new ControlError('protocol', `picketd answered with HTTP status ${status} and no explanation`);
  }
}

async function follow(
  socketPath: string,
  readOnlyPath: string,
  { after, signal, connected }: FollowOptions,
  onEvent: (event: ClusterEvent) => void,
): Promise<void> {
  const path = after === undefined ? '/v1/events/stream' : `/v1/events/stream?after=${after}`;
  const options: RequestOptions = { path, timeout: SILENCE, ...(signal === undefined ? {} : { signal }) };
  try {
    const response = await connect(socketPath, options).catch((error: unknown) => {
      if (asControlError(error, socketPath).kind !== 'denied') throw error;
      return connect(readOnlyPath, options).catch(() => Promise.reject(error));
    });
    if (response.statusCode !== 200) throw refusal(response.statusCode ?? 0, await readAll(response));
    connected?.();
    await readEvents(response, onEvent);
  } catch (error) {
    if (signal?.aborted === true) return;
    throw asControlError(error, socketPath);
  }
  if (signal?.aborted !== true)
    throw new ControlError('gone', `picketd ended the event stream at ${socketPath}`);
}

/** Longest line: no event of picketd is longer. */
const LINE_LIMIT = 4 * 1024 * 1024;

/** Resolves at the end of the stream; rejects with what the stream or JSON.parse threw. */
async function readEvents(
  stream: AsyncIterable<Uint8Array>,
  onEvent: (event: ClusterEvent) => void,
): Promise<void> {
  const decoder = new TextDecoder();
  let rest = '';
  for await (const chunk of stream) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n');
    rest = lines.pop() ?? '';
    if (rest.length > LINE_LIMIT) throw new Error('an event without end');
    for (const line of lines) {
      if (line.startsWith('data: ')) onEvent(JSON.parse(line.slice('data: '.length)) as ClusterEvent);
    }
  }
}

/** The client's queries and commands about guests; see client.ts for how they are sent. */
interface GuestClient {
  /** Whether the guest may start on this node now; `coming`: as a copy that a live migration brings. */
  guestMayStart(name: string, coming: boolean): Promise<GuestVerdict>;
  /** The guests of all nodes, or those with the given names. Rejects with ControlError, also after `timeout` ms. */
  guests(names: readonly string[], timeout?: Millis): Promise<GuestsResult>;
  /** Resolves with what was found, also when the guest is not added. */
  guestAdd(command: GuestAddCommand): Promise<GuestAddResult>;
}

/** `get` and `post` reject with ControlError, also for a problem document. */
function createGuestClient(
  get: (path: string) => Promise<unknown>,
  post: (path: string, body: object, timeout?: Millis) => Promise<unknown>,
): GuestClient {
  return {
    guestMayStart: async (name, coming) =>
      (await get(`/v1/guests/${encodeURIComponent(name)}/start?coming=${coming}`)) as GuestVerdict,
    guests: async (names, timeout) => (await post('/v1/guests/look', { names }, timeout)) as GuestsResult,
    guestAdd: async ({ name, ...rest }) =>
      (await post(`/v1/guests/${encodeURIComponent(name)}/add`, rest)) as GuestAddResult,
  };
}

/** The requests of DRBD's handlers; see client.ts for how they are sent. */
interface DrbdClient {
  /** Resolves shortly after the command's `patience` at the latest; rejects with ControlError. */
  drbdFencePeer(command: DrbdFencePeerCommand): Promise<DrbdFencePeerResult>;
  drbdSynced(command: DrbdSyncedCommand): Promise<void>;
  drbdUseData(command: DrbdUseDataCommand): Promise<CommandResult>;
}

/** Longest wait for DRBD to take a decision. */
const USE_DATA_MS: Millis = 150_000;
/** Time for the answer after the daemon has ended the wait: one that takes longer is stuck. */
const SLACK: Millis = 5_000;

/** `post` rejects with ControlError, also after `timeout`. */
function createDrbdClient(
  post: (path: string, body: object, timeout: Millis) => Promise<unknown>,
): DrbdClient {
  const of = (resource: string, what: string): string => `/v1/drbd/${encodeURIComponent(resource)}/${what}`;
  return {
    async drbdFencePeer({ resource, names, address, peerId, patience }) {
      const peers = names.join(' ');
      const body = {
        ...(peers !== '' && { peers }),
        ...(address !== '' && { address }),
        ...(peerId !== undefined && { peerId }),
        patience: Math.ceil(patience / 1_000),
      };
      return (await post(of(resource, 'fence-peer'), body, patience + SLACK)) as DrbdFencePeerResult;
    },
    async drbdSynced({ resource, handler }) {
      await post(of(resource, 'synced'), { handler }, SLACK);
    },
    drbdUseData: async ({ resource, ...decision }) =>
      (await post(of(resource, 'use-data'), decision, USE_DATA_MS)) as CommandResult,
  };
}
