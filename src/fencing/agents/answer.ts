/** Ports and answers of a fence agent, whether it is a program or built in. */
import type { Clock, Commands, Datagrams, Log, Millis, ProcessId, Random } from '#src/host/ports.ts';

/** What it takes to run an agent that is a program. */
export interface ProgramPorts {
  readonly commands: Commands;
  readonly clock: Clock;
  readonly log: Log;
  /** Told each agent's process group as soon as it runs, so that it can be noted on disk. */
  readonly agentStarted?: (process: ProcessId) => void;
}

export interface AgentPorts extends ProgramPorts {
  /** For the built-in agent. */
  readonly datagrams: Datagrams;
  readonly random: Random;
  /** Awaited by the built-in agent before each order leaves and before it tells a result; see StallCheck. */
  readonly confirmed?: () => Promise<void> | undefined;
}

export type AgentFailure =
  /** The program does not exist, or can't be run. */
  | 'missing'
  /** The agent did not end within the device's timeout; it and its children were killed. What it did is unknown. */
  | 'timeout'
  /** The device gave no sign of life, so it was told nothing. */
  | 'silent'
  /** The agent refused, or its attributes can't be given to it. */
  | 'refused'
  /** The answer contradicts itself or is not in the protocol. */
  | 'garbage'
  | 'signal'
  | 'cancelled';

export type AgentAnswer =
  /** Success of any action but status; `text` is standard output. `readOff`: the agent read "off" after the order. */
  | { readonly kind: 'ok'; readonly text: string; readonly readOff?: boolean; readonly ms: Millis }
  /** Power as read by status. */
  | { readonly kind: 'power'; readonly on: boolean; readonly ms: Millis }
  /** `reason` is one line for an administrator, without secrets. */
  | {
      readonly kind: 'failed';
      readonly failure: AgentFailure;
      readonly reason: string;
      readonly ms: Millis;
    };

/** Where agents are looked for when the device names no absolute path. */
export const AGENT_PATH = '/usr/sbin:/usr/bin:/sbin:/bin';
