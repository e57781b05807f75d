/** Temporary faults of a lab host that is alive, for which it should not be fenced. Each resolves when the fault is over. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Lab } from './lab.ts';

/** The file on a node to which its boot script writes the PID of the daemon that sends heartbeats. */
export const DAEMON_PID = '/run/heartbeats.pid';

export type Disturbance = (lab: Lab, node: string, ms: number) => Promise<void>;

/** Stops the daemon, while its kernel keeps running. */
export const stallDaemon: Disturbance = async (lab, node, ms) => {
  const script = `read -r pid <${DAEMON_PID} && kill -STOP $pid && sleep ${ms / 1_000} && kill -CONT $pid`;
  const { code, stderr } = await lab.exec(node, ['sh', '-c', script]);
  // A node that is fenced during the stall takes the script with it.
  if (code !== 0 && stderr !== '') throw new Error(`cannot stall the daemon of ${node}: ${stderr}`);
};

/** Unplugs the heartbeat links. Both nodes still reach both BMCs. */
export const unplugLinks: Disturbance = async (lab, node, ms) => {
  await Promise.all([lab.cutLinks(node), sleep(ms)]);
  await lab.heal(node);
};

/** The BMC loses its sessions and its watchdog timer, and is unreachable until it has restarted. */
export const restartBmc: Disturbance = async (lab, node, ms) => {
  await Promise.all([lab.setReach(node, 'refusing'), sleep(ms)]);
  await lab.setReach(node, 'well');
};
