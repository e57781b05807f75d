/** Shared by the tests of the BMC timer. */
import type { ClusterEvent } from '#src/api/types/status.ts';
import { BMC_USER } from '#test/lab/bmc.ts';
import { followEvents } from '#test/lab/control.ts';
import { PASSWORD, WAIT_MS } from './cluster.ts';
import type { VmLab } from './lab.ts';

/** n2 has the higher fencing priority, so n1 is second in a fence race until it has taken over. */
export const PREFER_N2 = `  <rm>
    <failoverdomains>
      <failoverdomain name="prefer-n2" ordered="1">
        <failoverdomainnode name="n2" priority="1"/><failoverdomainnode name="n1" priority="2"/>
      </failoverdomain>
    </failoverdomains>
    <service name="web" domain="prefer-n2">
      <process name="web" command="/bin/sleep 1000000"/>
    </service>
  </rm>`;

export async function eventOf(
  lab: VmLab,
  node: string,
  wanted: string,
  since = 0,
  deadline = WAIT_MS,
): Promise<ClusterEvent> {
  const events = followEvents(lab.socket(node));
  try {
    return await events.wait(wanted, ({ name, at }) => name === wanted && at >= since, deadline);
  } finally {
    events.close();
  }
}

/** Runs ipmitool on the peer of the node, and resolves with its output. */
export function sendToBmc(lab: VmLab, node: string, command: string): Promise<string> {
  const way = ['-I', 'lanplus', '-C', '3', '-H', lab.bmcAddress(node), '-U', BMC_USER, '-E'];
  const script = `read -r IPMI_PASSWORD; export IPMI_PASSWORD; exec ipmitool "$@" ${command}`;
  return lab.must(node === 'n1' ? 'n2' : 'n1', ['sh', '-c', script, 'sh', ...way], {
    input: `${PASSWORD}\n`,
  });
}
