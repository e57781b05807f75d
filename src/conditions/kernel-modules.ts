/** The remedy for a kernel module that is not loaded. */
import { type Advice, advise } from './advise.ts';

/** After a kernel update, the usual causes are a missing package of extra modules and a failed DKMS build. */
export function loadModule(name: string, host = 'this host'): Advice {
  return advise`run on ${host}: ${{ command: ['modprobe', name] }}. If that fails, install the kernel module for the running kernel, or boot the previous kernel`;
}
