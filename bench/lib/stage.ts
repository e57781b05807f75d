/** A stage is the setup for a failover measurement: two real daemons, services on the victim, and a timed fence agent. */
import { join } from 'node:path';
import { prepareCluster } from '#src/apps/cli/demo/cluster.ts';
import { createClock } from '#src/host/clock.ts';
import { createRandom } from '#src/host/random.ts';
import { type Events, followEvents } from '#test/lab/control.ts';
import { installedDaemon } from './installed.ts';
import { rmXml, SURVIVOR, stampedAgent, VICTIM } from './services.ts';
import { progress } from './stats.ts';

export interface StageOptions {
  readonly services: number;
  readonly keepaliveMs: number;
  readonly deadtimeMs: number;
  /** Whether the survivor runs the anchor service (see rmXml). */
  readonly anchor: boolean;
  /** Replaces the default <rm> of measured services and anchor. */
  readonly rm?: (directory: string) => string;
}

export interface Stage {
  /** The directory of the timestamp files. */
  readonly directory: string;
  /** Powers on both nodes concurrently. Resolves with the time just before that, in ms since 1970. */
  boot(): Promise<number>;
  /** Events of the node that survives. */
  readonly events: Events;
  /** The survivor's control socket. The node must be powered on. */
  socket(): Promise<string>;
  /** Kills all processes on the victim, and resolves with the time of the kill. */
  kill(): Promise<number>;
  /** The end of the daemons' logs, for error messages. */
  logs(): Promise<string>;
  end(): Promise<void>;
}

export const timing = ({ keepaliveMs, deadtimeMs }: Pick<StageOptions, 'keepaliveMs' | 'deadtimeMs'>) => ({
  keepalive: `${keepaliveMs}ms`,
  warntime: `${Math.round((keepaliveMs + deadtimeMs) / 2)}ms`,
  deadtime: `${deadtimeMs}ms`,
  initdead: '20s',
});

const QUICK_AGENT = join(import.meta.dirname, 'fence-quick.sh');

/** Runs the daemons on loopback addresses, with a fence agent that kills processes. Has no prerequisites. */
export async function loopbackStage(options: StageOptions): Promise<Stage> {
  const cluster = await prepareCluster(
    {
      name: 'bench',
      command: await installedDaemon(),
      nodes: [SURVIVOR, VICTIM],
      timing: timing(options),
      // The victim dies in every round.
      fenceDaemon: '<fence_daemon fence_loop_limit="0"/>',
      rm: options.rm ?? ((directory) => rmXml(directory, options.services, options.anchor)),
      wrapAgent: (command, directory) => stampedAgent(`'${QUICK_AGENT}' ${command}`, directory),
    },
    { clock: createClock(), random: createRandom() },
  );
  const [survivor, victim] = cluster.nodes;
  if (survivor === undefined || victim === undefined) throw new Error('two nodes are needed');
  const events = followEvents(survivor.socket);
  return {
    directory: cluster.directory,
    events,
    socket: async () => survivor.socket,
    async boot() {
      const at = Date.now();
      for (const node of [survivor, victim]) {
        node.start((how) => {
          if (how !== 'killed by SIGKILL') progress(`the daemon on ${node.name} exited: ${how}`);
        });
      }
      return at;
    },
    kill: () => victim.kill(),
    logs: async () => [survivor, victim].map((node) => `--- ${node.name}\n${node.logTail(30)}`).join('\n'),
    async end() {
      events.close();
      await cluster.end();
    },
  };
}
