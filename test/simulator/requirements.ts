/** The systemd units of simulated hosts. Each service has one, which the real check finds missing if a fault removes it. */

import type { Commands } from '#src/base/ports.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import { WHOLE_FILE } from '#src/preflight/places.ts';
import { checkRequirements } from '#src/preflight/service-fitness.ts';
import type { ReportingHost } from '#src/reporting/part.ts';
import { unitOf } from './services.ts';

/** The simulated systemctl takes no time, so that the periodic check does not shift the random numbers of a scenario. */
export function simulatedRequirements(
  node: number,
  lacks: (service: string) => boolean,
): NonNullable<ReportingHost['checkRequirements']> {
  return (config) => {
    const services = config.services.filter((service) => mayRunOn(service, config, node));
    const missing = services.filter(({ id }) => lacks(id)).map(({ id }) => unitOf(id));
    const run: Commands['run'] = async ({ args }) => {
      const units = args.slice(args.indexOf('--') + 1);
      const states = units.map((unit) => `LoadState=${missing.includes(unit) ? 'not-found' : 'loaded'}\n`);
      return { kind: 'exited', code: 0, stdout: states.join('\n'), stderr: '' };
    };
    return checkRequirements(
      { commands: { run } },
      services.map(({ id }) => ({ service: id, kind: 'unit', name: unitOf(id), by: id, place: WHOLE_FILE })),
    );
  };
}
