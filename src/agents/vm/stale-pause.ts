/**
 * libvirt's Xen driver keeps reporting a running guest as paused if a migration was refused before Xen had stopped the
 * guest on the source.
 */
import { runXl } from '#src/libvirt/xl.ts';
import { type Guest, isRunning } from './guest.ts';

/** Corrects libvirt's state. libvirt resumes only a guest that really is paused, so the guest is paused briefly. */
export async function clearStalePause(guest: Guest): Promise<void> {
  if (!guest.driver.ownsGuests) return;
  const observation = await guest.observe();
  if (observation.kind !== 'known' || observation.domain.state !== 'paused' || !isRunning(observation))
    return;
  const { commands } = guest.operation.ports;
  await runXl(commands, 'pause', guest.name);
  const answer = await guest.call(['resume', guest.name]);
  if (answer.kind !== 'done') await runXl(commands, 'unpause', guest.name);
}
