/** The messages about a guest that would lose CPU features in a live migration. */
import { type Advice, advise } from './advise.ts';
import { firstOf } from './format.ts';
import { picket } from './picket.ts';

/** An operator needs all names to disable or ignore them, but CPUs of different vendors differ in too many. */
const SHOWN = 40;

export function lacksFeatures(node: string, features: readonly string[]): string {
  return `the CPU of ${node} lacks the ${features.length === 1 ? 'feature' : 'features'} ${firstOf(features, SHOWN)}`;
}

export function restartRemedy(service: string, node: string): Advice {
  return advise`to stop the guest and start it on ${node}, run: ${picket('relocate', service, node)}`;
}

export function commonCpuRemedy(guest: string): Advice {
  return advise`to allow live migration, add <feature policy='disable' name='NAME'/> to <cpu> for each missing feature with ${picket('guest', 'edit', guest)}, and restart the guest`;
}

export function oneWayText(
  services: readonly string[],
  node: string,
  { cause, fix }: { cause: string; fix: Advice },
): string {
  return `${firstOf(services, 3)} could not migrate back from ${node}, because ${cause} (${fix.text})`;
}
