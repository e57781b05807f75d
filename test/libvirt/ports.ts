/** Ports with a simulated virsh, on a host where the libvirt socket is unreachable. */
import type { Commands } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import type { VirshPorts } from '#src/libvirt/virsh.ts';

export function virshPorts(run: Commands['run']): VirshPorts {
  const dial: Commands['dial'] = (_path, _hear, ended) => {
    queueMicrotask(() => ended('connection refused'));
    return { send: () => {}, end: () => {} };
  };
  return { clock: createClock(), commands: { run, dial } };
}
