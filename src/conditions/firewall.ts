/** The commands that open a port in the host's kind of firewall. */
import { type Advice, advise, joined } from './advise.ts';
import { run, type Step } from './step.ts';

export const PORT_PURPOSES = ['sessions', 'drbd', 'dlm', 'migration', 'migration-data'] as const;

/** A port in a node's firewall. */
export interface Opening {
  readonly node: string;
  /** A port or a range, such as `49152-49215`. */
  readonly port: number | string;
  readonly protocol: 'tcp' | 'udp';
  /** The address that must be allowed, if it is known. `any` is only for Picket's own ports, which are authenticated. */
  readonly source: string | undefined;
  /** `firewalld`, `ufw`, `iptables`, `ip6tables` or `nft FAMILY TABLE CHAIN`; undefined if none was detected. */
  readonly firewall: string | undefined;
}

/** Returns no steps for an unknown firewall or source. */
export function openingSteps({ node, port, protocol, source, firewall = '' }: Opening): readonly Step[] {
  if (source === undefined) return [];
  const [program = '', ...chain] = firewall.split(' ');
  const ports = String(port);
  const withColon = ports.replace('-', ':');
  const isAny = source === 'any';
  const isIpv6 = source.includes(':');
  switch (program) {
    case 'firewalld': {
      const rule = `rule family=${isIpv6 ? 'ipv6' : 'ipv4'} source address=${source} port port=${ports} protocol=${protocol} accept`;
      const add = isAny ? `--add-port=${ports}/${protocol}` : `--add-rich-rule=${rule}`;
      // Two commands avoid a reload, which would discard other temporary rules.
      return [run(node, 'firewall-cmd', add), run(node, 'firewall-cmd', '--permanent', add)];
    }
    case 'ufw': {
      const rule = ['from', source, 'to', 'any', 'port', withColon, 'proto', protocol];
      return [run(node, 'ufw', 'allow', ...(isAny ? [`${withColon}/${protocol}`] : rule))];
    }
    case 'iptables':
    case 'ip6tables': {
      const tool = isAny ? program : isIpv6 ? 'ip6tables' : 'iptables';
      const from = isAny ? [] : ['-s', source];
      return [run(node, tool, '-I', 'INPUT', ...from, '-p', protocol, '--dport', withColon, '-j', 'ACCEPT')];
    }
    case 'nft': {
      const from = isAny ? [] : [isIpv6 ? 'ip6' : 'ip', 'saddr', source];
      return [run(node, 'nft', 'insert', 'rule', ...chain, ...from, protocol, 'dport', ports, 'accept')];
    }
    default:
      return [];
  }
}

/** The commands as one line. */
export function inSequence(steps: readonly Step[]): Advice {
  return joined(
    steps.map((step) => advise`${step}`),
    ' && ',
  );
}
