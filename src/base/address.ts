/** Distinguishes IP addresses from host names, and normalizes them for comparison. */

/**
 * The canonical form (RFC 5952 for IPv6), or undefined when `text` is not an IP address. Dotted IPv4 needs all four
 * numbers without leading zeros, because 010.0.0.1 means different things to different programs.
 */
export function canonicalIp(text: string): string | undefined {
  if (/^\d+\.\d+\.\d+\.\d+$/.test(text)) {
    const good = text.split('.').every((part) => /^(0|[1-9]\d{0,2})$/.test(part) && Number(part) <= 255);
    return good ? text : undefined;
  }
  if (!text.includes(':') || !/^[0-9a-f:.]+$/i.test(text)) return undefined;
  const url = `http://[${text}]/`;
  return URL.canParse(url) ? new URL(url).hostname.slice(1, -1) : undefined;
}

export function unusableIp(ip: string): string | undefined {
  const first = Number(ip.split('.')[0]);
  if (ip === '0.0.0.0' || ip === '::') return 'it is the wildcard address';
  if (ip === '255.255.255.255') return 'it is the broadcast address';
  if ((!ip.includes(':') && first >= 224) || ip.startsWith('ff'))
    return 'it is a multicast or reserved address';
  if (/^fe[89ab]/.test(ip)) return 'link-local addresses are not supported';
  return undefined;
}

/** OCF agents that configure an address on their node, and the parameter that holds the address. */
export const ADDRESS_AGENTS: Readonly<Record<string, string>> = {
  IPaddr: 'ip',
  IPaddr2: 'ip',
  IPv6addr: 'ipv6addr',
};

/** The 32 bits of an IPv4 address as text. */
export function ipv4Bits(ip: string): string {
  return ip
    .split('.')
    .map((part) => Number(part).toString(2).padStart(8, '0'))
    .join('');
}
