/** The result of a fencing drill, as the event and the command report it. */
import type { Millis } from '#src/host/ports.ts';

interface Outcome {
  readonly failed: string | null;
  readonly method?: string;
  readonly offMs?: Millis;
  readonly bootMs?: Millis;
}

export function drillText(node: string, { failed, method, offMs = 0, bootMs = 0 }: Outcome): string {
  if (failed !== null) return `${node} failed the drill: ${failed}`;
  const [off, boot] = [(offMs / 1000).toFixed(1), Math.round(bootMs / 1000)];
  return `${node} passed the drill: fence method ${method} powered it off in ${off} s, and it rejoined ${boot} s later`;
}
