/** Reads the watchdog timer of a node's BMC, by the first fence_ipmi among its fence devices. */
import type { AgentPorts } from '#src/fencing/agents/answer.ts';
import { fenceDevices } from '#src/fencing/agents/device-list.ts';
import { IPMI_AGENT } from '#src/fencing/agents/ipmi/call.ts';
import { readBmcWatchdog } from '#src/fencing/agents/ipmi/watchdog.ts';
import type { ReadBmcTimer } from '#src/fencing/bmc-watchdog.ts';

/** Use of a timer that the host's operating system has set, and not its firmware or boot loader. */
const BY_THE_SYSTEM = 4;

export function bmcTimerReader(ports: AgentPorts): ReadBmcTimer {
  return async (node, cancel) => {
    const bmc = fenceDevices(node).find(({ device }) => device.agent === IPMI_AGENT);
    if (bmc === undefined) return `only ${IPMI_AGENT} reads it`;
    const reading = await readBmcWatchdog(ports, bmc.device, cancel);
    if (reading.kind === 'failed') return reading.reason;
    if (!reading.running) return 'its timer does not run';
    return reading.use === BY_THE_SYSTEM ? reading : 'its timer belongs to the firmware or the boot loader';
  };
}
