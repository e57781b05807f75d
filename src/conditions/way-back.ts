/** How a node that is away joins again: the same words in status, `picket why` and warnings. Pure. */
import { type Advice, advise } from './advise.ts';
import { picket, startDaemon } from './picket.ts';

/** `boots`: it was fenced, or reboots, and nobody has to type anything there. */
export function wayBack(node: string, boots: boolean): Advice {
  const start = startDaemon(node);
  // From here a host that is off, one whose picketd does not start and one whose packets get lost look the same.
  const look = { ...picket('status'), on: node };
  return boots
    ? advise`it joins by itself once it has booted. If it does not, nothing of it arrives here (no power, no picketd, or links that are cut or pass one way). If ${node} is on, ${look} there says which; else switch it on`
    : advise`to bring it back, on ${node}: ${start} (if that fails, ${look} there says why)`;
}
