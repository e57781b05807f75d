/** The interface between fencing and the protocol of a fence device, and the helpers that all drivers share. */
import type {
  Clock,
  Command,
  CommandOutcome,
  Commands,
  Datagrams,
  Files,
  Https,
  Log,
  Millis,
  ProcessId,
  Random,
} from '#src/base/ports.ts';
import type { FenceDevice } from '#src/config/model.ts';
import type { Identity } from './identity.ts';

export interface FenceDriver {
  /** Never rejects. Settles within the device's timeout plus the time needed to kill a child process. */
  call(
    ports: AgentPorts,
    device: FenceDevice,
    action: AgentAction,
    node: string,
    cancel?: AbortSignal,
  ): Promise<Answer>;
  /** Like `call`, but does not contact the device. */
  ask(ports: ProgramPorts, device: FenceDevice, question: AgentQuestion, node: string): Promise<Answer>;
  /** Whether `call` applies `power_wait` and `power_timeout`. If it does not, the fence job applies them. */
  readonly waitsForPower: boolean;
  /** The default `power_timeout`, for devices that may need longer than the usual 20 s to read off. */
  readonly powerTimeout?: Millis;
  /** Whether the device needs the programs that the agent's metadata lists. The default is true. */
  readonly needsPrograms?: (device: FenceDevice) => boolean;
  /** Keeps sessions open for at most `duration`, so that a fence needs no login. */
  readonly keepSessions?: (
    ports: AgentPorts,
    device: FenceDevice,
    duration: Millis,
  ) => KeptSessions | undefined;
  /** Opens a connection that the calls of the next few seconds can use. Sends no credentials. */
  readonly connectAhead?: (ports: AgentPorts, device: FenceDevice) => void;
  /** Tests without a login whether the device responds. Returns undefined if that is impossible. Never rejects. */
  readonly ping?: (ports: AgentPorts, device: FenceDevice) => Promise<Answer> | undefined;
  /** Returns the BMC timer, or the reason why it is unusable. Never rejects. */
  readonly readWatchdog?: (
    ports: AgentPorts,
    device: FenceDevice,
    cancel: AbortSignal,
  ) => Promise<BmcTimer | string>;
  /** Returns undefined if this device's sensors cannot be read. Does not contact the device. */
  readonly sensors?: (ports: AgentPorts, device: FenceDevice) => SensorReader | undefined;
}

/** A driver that implements a protocol itself. Its optional features also work for devices with a compatible agent. */
export interface BuiltInDriver extends FenceDriver {
  /** The value of `agent` in cluster.xml that selects this driver. */
  readonly agent: string;
  /** Names of the agents that use this protocol, including `agent`. */
  readonly compatibleAgents: ReadonlySet<string>;
  /** Returns undefined if the device cannot be queried. Never rejects, and settles within a minute. */
  readonly inspect?: (ports: AgentPorts, device: FenceDevice) => Promise<DeviceDetails | undefined>;
  /** Returns the BMC's model and firmware for display, or undefined. Never rejects, and observes the device's timeout. */
  product(ports: AgentPorts, device: FenceDevice): Promise<string | undefined>;
  /** Attributes that `picket init` adds to a device with this agent. */
  readonly setupAttributes?: (agent: string) => FenceDevice['attributes'];
  readonly localBmc?: LocalBmc;
  /** Tests without credentials whether the address responds to this protocol. Never rejects. */
  readonly detect?: (
    ports: AgentPorts,
    address: { readonly ip: string; readonly port?: number },
  ) => Promise<Detected | undefined>;
}

export interface Detected {
  /** Attributes that the device needs in addition to its address and credentials. */
  readonly attributes: FenceDevice['attributes'];
  /** The vendor and product, for display. It may be empty. */
  readonly description: string;
}

export interface KeptSessions {
  /** Opens the sessions that a fence needs. Sends no power command and never rejects. */
  open(): Promise<void>;
  release(): void;
}

/** Reads the power supply, fan and temperature sensors of a host. It must never delay a fence. */
export interface SensorReader {
  /**
   * Returns the current faults, or undefined if they are unknown. Never rejects. The caller repeats an inconclusive
   * reading after a few seconds, so the reader must limit its own login attempts.
   */
  read(): Promise<readonly SensorFault[] | undefined>;
  /** Aborts a reading and releases any session immediately. A later `read` starts again. */
  close(): void;
}

export interface SensorFault {
  readonly kind: 'power' | 'fan' | 'temperature';
  /** The sensor's name on the device. */
  readonly name: string;
  /** Follows "reports", as in `lost input power`. It contains no measured value, so that it rarely changes. */
  readonly problem: string;
}

/** A timer that the host's operating system has started. */
export interface BmcTimer {
  readonly initialMs: Millis;
  readonly remainingMs: Millis;
}

export interface DeviceDetails {
  /** Whether the account may switch the power. */
  readonly right: 'yes' | 'no' | 'unseen';
  readonly privilege: string | undefined;
  /** The machine that contains the device. */
  readonly identity: Identity | undefined;
}

/** Access to a host's own BMC, which needs no credentials. */
export interface LocalBmc {
  /** Setup runs `command` in a shell if `condition` holds. The first group of `pattern` is the BMC's address. */
  readonly address: { readonly condition: string; readonly command: string; readonly pattern: RegExp };
  /** Never rejects. */
  guid(files: Pick<Files, 'stat'>, commands: Commands): Promise<string | undefined>;
}

/** Actions that do not contact the device. */
export type AgentQuestion = 'metadata' | 'validate-all';

export type AgentAction = 'off' | 'on' | 'status' | 'monitor' | 'reboot' | AgentQuestion;

/** The ports needed to run an external agent. */
export interface ProgramPorts {
  readonly commands: Commands;
  readonly clock: Clock;
  readonly log: Log;
  /** Called with each agent's process group as soon as it starts, so that it can be recorded on disk. */
  readonly agentStarted?: (process: ProcessId) => void;
}

export interface AgentPorts extends ProgramPorts {
  readonly datagrams: Datagrams;
  readonly https: Https;
  readonly random: Random;
  /** A built-in driver must await this before it sends a power command or returns a result; see StallCheck. */
  readonly confirmed?: () => Promise<void> | undefined;
  /** A built-in driver must check this after its login, and fail with `postponed` instead of sending a command. */
  readonly isInTurn?: () => boolean;
  /** Whether the node's heartbeats are overdue, although it is not lost yet. A fence never sets this; see outages.ts. */
  readonly isLate?: (node: string) => boolean;
}

export type AgentFailure =
  /** The program does not exist or cannot be run. */
  | 'missing'
  /** The agent timed out, and was killed with its children. Its effect is unknown. */
  | 'timeout'
  /** The device did not respond at all, so no command was sent. */
  | 'silent'
  /** The agent refused the action, or its attributes cannot be passed to it. */
  | 'refused'
  /**
   * The device rejected the user name or password, so no command was sent. The device is not called again in the same
   * round, because repeated attempts may lock the account.
   */
  | 'login'
  /** The response is inconsistent or violates the protocol. */
  | 'garbage'
  /** The node's turn in the fence race ended during the call. */
  | 'postponed'
  | 'signal'
  | 'cancelled';

/** The time that a device needs for a host that is already off. */
export interface Latency {
  /** The first reading, including the connection and the login. */
  readonly readingMs: Millis;
  /** The power-off command and the two readings that follow. */
  readonly fenceMs: Millis;
}

export type Answer =
  /** An action other than status succeeded. `text` is its output. `readOff` is set if the device then read "off". */
  | { readonly kind: 'ok'; readonly text: string; readonly readOff?: boolean }
  | {
      readonly kind: 'power';
      readonly on: boolean;
      /** The part of the call that later calls do not repeat. */
      readonly discoveryMs?: Millis;
      /** Set by a driver whose calls in a fence cost less than this one. */
      readonly latency?: Latency;
      /** Why the power is treated as on although the device partly reports off, and the remedy. */
      readonly doubt?: string;
    }
  /**
   * `reason` is one line for an administrator, without secrets. `unreachable`: the agent reports that it cannot reach
   * the device.
   */
  | {
      readonly kind: 'failed';
      readonly failure: AgentFailure;
      readonly reason: string;
      readonly unreachable?: true;
      /** After a refused login, the time until the driver sends the same credentials again. */
      readonly retryIn?: Millis;
      /** The login failed for another reason than the password, such as a certificate or a privilege. */
      readonly notPassword?: true;
    };

/** An answer with the duration of its call. */
export type AgentAnswer = Answer & { readonly ms: Millis };

/** The search path for agents that are not given as an absolute path. */
export const AGENT_PATH = '/usr/sbin:/usr/bin:/sbin:/bin';

export type Failed = Extract<Answer, { readonly kind: 'failed' }>;

export function failed(failure: AgentFailure, reason: string): Failed {
  return { kind: 'failed', failure, reason };
}

export const CALLED_OFF = failed('cancelled', 'canceled');
export const OUT_OF_TURN = failed('postponed', 'postponed until the next turn in the fence race');

/** Runs a program in the environment of fence agents, and reports its process to `agentStarted`. */
export function runTool(
  { commands, agentStarted }: Pick<ProgramPorts, 'commands' | 'agentStarted'>,
  command: Omit<Command, 'env'> & Partial<Pick<Command, 'env'>>,
  cancel?: AbortSignal,
): Promise<CommandOutcome> {
  const env = { PATH: AGENT_PATH, LC_ALL: 'C', ...command.env };
  return commands.run({ ...command, env, ...(agentStarted && { started: agentStarted }) }, cancel);
}

export function logAnswer(
  log: Log,
  device: FenceDevice,
  action: AgentAction,
  node: string,
  answer: Answer,
): void {
  const shown = answer.kind === 'ok' ? { ...answer, text: '' } : answer;
  log.debug({ device: device.name, agent: device.agent, action, node, ...shown }, 'fence agent result');
}

/** Whether the call failed because the device did not respond. */
export function isUnreachable(answer: Answer): boolean {
  return (
    answer.kind === 'failed' &&
    (answer.unreachable === true || answer.failure === 'silent' || answer.failure === 'timeout')
  );
}
