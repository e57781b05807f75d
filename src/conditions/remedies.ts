/** Remedies that several conditions and commands share. */

import { type Advice, advise } from './advise.ts';
import { picket, startDaemon } from './picket.ts';
import { run, type Step, whenRepaired } from './step.ts';
import type { Ending } from './types.ts';

/** `boots`: it was fenced, or reboots, and nobody has to type anything there. */
export function wayBack(node: string, boots: boolean): Advice {
  const start = startDaemon(node);
  // From here a host that is off, one whose picketd does not start and one whose packets get lost look the same.
  const look = { ...picket('status'), on: node };
  return boots
    ? advise`it joins by itself once it has booted. If it does not, nothing of it arrives here (no power, no picketd, or links that are cut or pass one way). If ${node} is on, ${look} there says which; else switch it on`
    : advise`to bring it back, on ${node}: ${start} (if that fails, ${look} there says why)`;
}

/** An ending that requires an operator. */
export function toRun(commands: Step | Advice): Ending {
  return { ...advise`run: ${commands}`, manual: true };
}

/** For a mistake in cluster.xml, such as a wrong password or path. `apply` makes the corrected file take effect. */
export function correctFile(
  { configFile = '/etc/picket/cluster.xml' }: { readonly configFile?: string | undefined },
  about: 'the fence device' | 'the service' = 'the fence device',
  apply = picket('config', 'push', configFile),
): Advice {
  const step = whenRepaired('it is right in cluster.xml, with a higher config_version', apply);
  return advise`where ${configFile} is wrong about ${about}, correct that, raise config_version, then: ${step}`;
}

export function makeRoom(node: string): Advice {
  return advise`make room on ${node}, where often the log of a service has grown: ${run(node, 'df', '-h', '/var/lib/picket')}`;
}

/** Lists the files of at least `large` MiB on the file system at `mount`. */
export function largeFiles({ mount, large }: { readonly mount: string; readonly large: number }): Step {
  return { command: ['du', '-xah', `--threshold=${large}M`, mount] };
}
