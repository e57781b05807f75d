/** Identifies this host's volume groups, even if none of their volumes is active. */
import type { Clock, Millis } from '#src/base/ports.ts';
import { type AskPorts, askAsRoot } from '../ask-host.ts';

/** Without --nolocking, vgs would wait for the locks of shared volume groups. */
export const VGS_OPTIONS = ['--nolocking', '--readonly', '--foreign', '--shared', '--noheadings'];

/** vgs reads every disk, so all callers share its result for this long. */
const MAX_AGE: Millis = 60_000;

/** The returned function yields a UUID without dashes, or undefined for a missing or ambiguous name. It never rejects. */
export function groupIdentifier(
  ports: AskPorts & { readonly clock: Pick<Clock, 'now'> },
): (group: string) => Promise<string | undefined> {
  let output = Promise.resolve('');
  let readAt: Millis = -Infinity;
  return async (group) => {
    if (ports.clock.now() - readAt >= MAX_AGE) {
      readAt = ports.clock.now();
      // A slow response keeps the previous result, so that it does not clear a finding.
      output = output.then(
        async (last) => (await askAsRoot(ports, 'vgs', [...VGS_OPTIONS, '-o', 'vg_name,vg_uuid'])) ?? last,
      );
    }
    const rows = [...(await output).matchAll(/^ *(\S+) +(\S{38}) *$/gm)].filter(([, name]) => name === group);
    return rows.length === 1 ? rows[0]?.[2]?.replaceAll('-', '') : undefined;
  };
}
