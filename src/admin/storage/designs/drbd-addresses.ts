/** Finds and replaces the addresses in a DRBD resource file. */
import { canonicalIp } from '#src/base/address.ts';
import { addressText } from './drbd-file.ts';

export interface Endpoint {
  readonly port: number;
  readonly from: string;
  readonly to: string;
}

/** An address in a resource file or in the output of `drbdsetup show`. */
const ADDRESS = /(?:\bipv[46]\s+)?(?:\[([\da-f:.]+)\]|\b(\d+(?:\.\d+){3})):(\d+)/gi;

export function replaced(
  text: string,
  endpoints: readonly Endpoint[],
  old: 'from' | 'to',
  next: 'from' | 'to',
): string {
  return text.replaceAll(ADDRESS, (whole) => {
    const endpoint = endpoints.find((one) => countOf(whole, one[old], one.port) > 0);
    return endpoint === undefined ? whole : addressText(endpoint[next], endpoint.port);
  });
}

export function countOf(text: string, ip: string, port: number): number {
  return [...text.matchAll(ADDRESS)].filter(
    ([, v6, v4, number]) => canonicalIp(v6 ?? v4 ?? '') === ip && Number(number) === port,
  ).length;
}
