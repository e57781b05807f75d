/**
 * Which network leads to an address. cluster.xml has no netmasks, so a gateway or fence device counts as being on the link
 * whose nodes have the most alike addresses, if they share half of it; else on a network of its own, which is never cut.
 */
import type { ClusterConfig } from '#src/config/model.ts';

/** Index of the link; undefined for an address of another network. Pure. */
export function linkTo(address: string, { nodes }: Pick<ClusterConfig, 'nodes'>): number | undefined {
  const wanted = bits(address);
  if (wanted === undefined) return undefined;
  const [first] = nodes;
  const alike = (first?.addresses ?? []).map((_, link) =>
    Math.max(...nodes.map(({ addresses }) => common(wanted, bits(addresses[link]?.ip ?? '')))),
  );
  const most = Math.max(...alike);
  const best = alike.flatMap((count, link) => (count === most ? [link] : []));
  return most >= wanted.length / 2 && best.length === 1 ? best[0] : undefined;
}

function common(a: string, b: string | undefined): number {
  if (b === undefined || a.length !== b.length) return 0;
  let count = 0;
  while (count < a.length && a[count] === b[count]) count += 1;
  return count;
}

/** The address as zeros and ones; undefined for a name. */
function bits(address: string): string | undefined {
  const parts = address.split('.');
  if (parts.length === 4 && parts.every((part) => /^\d{1,3}$/.test(part)))
    return parts.map((part) => Number(part).toString(2).padStart(8, '0')).join('');
  if (!/^[\da-f:]+$/i.test(address) || !address.includes(':')) return undefined;
  const [head = '', tail] = address.split('::');
  const groups = (text: string): readonly string[] => (text === '' ? [] : text.split(':'));
  const missing = 8 - groups(head).length - groups(tail ?? '').length;
  const all =
    tail === undefined
      ? groups(head)
      : [...groups(head), ...Array<string>(Math.max(0, missing)).fill('0'), ...groups(tail)];
  return all.map((group) => Number.parseInt(group, 16).toString(2).padStart(16, '0')).join('');
}
