/**
 * rgmanager's numbered log lines, for users who grep for the numbers. An event carries the line in its `rgmanager`
 * field, in addition to Picket's own message.
 */
import type { ServiceEntry } from '#src/resources/service-entry.ts';

export const QUORUM_DISSOLVED = '#1: Quorum Dissolved';

/** The numbered line for a service's new state; undefined when rgmanager had none. */
export function numberedLine(service: string, entry: ServiceEntry): string | undefined {
  if (entry.state === 'failed') return `#12: RG ${service} failed to stop; intervention required`;
  if (entry.state === 'stopping' && entry.after === 'next-node') return `#68: Failed to start ${service}`;
  if (entry.state === 'recovering' && entry.after === 'relocate')
    return `#71: Relocating failed service ${service}`;
  return undefined;
}
