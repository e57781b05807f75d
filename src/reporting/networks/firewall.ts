/**
 * Reads the host's firewall after it has dropped a probe. Rules for certain addresses or ports may still pass the guests'
 * packets, so only a firewall without such exceptions proves that the guests are cut off.
 */
import { OUTPUT_LIMIT } from '#src/base/ports.ts';
import { type AskPorts, ask } from '#src/preflight/ask-host.ts';

/** The rules of each chain in the syntax of nft, including the line that declares its hook and policy. */
type Table = ReadonlyMap<string, readonly string[]>;

const TO_NFT: readonly (readonly [RegExp, string])[] = [
  [/(?:(!) )?(?<!\S)-([io]) (\S+)/g, '$2ifname $1= "$3"'],
  [/-m \w+ --(?:ct)?state/, 'ct state'],
  [/-m comment --/, ''],
  [/-j (?:NF)?LOG(?!\S).*/, ''],
  [/-j (ACCEPT|DROP|REJECT|RETURN)(?!\S).*/, '$1'],
  [/-j /, 'jump '],
  [/-g /, 'goto '],
];
const INTERFACE = /[io]ifname (!?)(?:= )?"([^"+*]*)([+*]?)"/g;
const WITHOUT_EFFECT = /comment (?:".*"|\S+)|counter(?: packets \d+ bytes \d+)?/g;
/** These matches admit no new IPv4 connection to a guest. */
const UNRELATED =
  /ct stat(?:e|us) (?![^;]*(?:new|untracked|!=))|(?<!! )-p icmp|\bicmp(?:v6)? type|\bip6 |(?:protocol|l4proto) icmp/i;
/** libvirt adds the rules of a network filter only while its guest runs. */
const MAY_PASS = /(?:^| )(?:accept|queue|vmap|jump libvirt-in)(?: |$)/i;

/** False if the rules cannot be read or are not understood. Never rejects. */
export async function dropsEverything(ports: AskPorts, bridge: string): Promise<boolean> {
  const [iptables = '', nft = ''] = await Promise.all([
    ask(ports, 'iptables-save', []),
    ask(ports, 'nft', ['--terse', 'list', 'ruleset']),
  ]);
  // Truncated output may lack the exceptions.
  if ([iptables, nft].some((text) => Buffer.byteLength(text) >= OUTPUT_LIMIT)) return false;
  return [iptablesFilter(iptables), ...nftTables(nft)].some((table) =>
    [...table].some(([chain, rules]) => {
      const policy = /hook forward .*policy (\w+)/.exec(rules.join('\n'))?.[1];
      return policy !== undefined && (bestVerdict(table, chain, bridge) ?? policy) === 'drop';
    }),
  );
}

/** The most favorable verdict that a bridged packet may get. Undefined if that is a return to the calling chain. */
function bestVerdict(table: Table, chain: string, bridge: string): 'accept' | 'drop' | undefined {
  let mayReturn = false;
  for (const text of table.get(chain) ?? ['accept']) {
    const rule = text.replaceAll(WITHOUT_EFFECT, '').replaceAll(INTERFACE, '').trim();
    const isForBridge = [...text.matchAll(INTERFACE)].every(
      ([, not, name = '', wildcard]) =>
        (wildcard ? bridge.startsWith(name) : bridge === name) === (not === ''),
    );
    if (!isForBridge || UNRELATED.test(rule)) continue;
    const [, call, target] = /(jump|goto) (\S+)/.exec(rule) ?? [];
    const called = target === undefined ? undefined : bestVerdict(table, target, bridge);
    if (called === 'accept' || MAY_PASS.test(rule)) return 'accept';
    mayReturn ||= /return$/i.test(rule) || (call === 'goto' && called === undefined);
    if (/^(?:drop|reject)/i.test(rule) || (called === 'drop' && /^(?:jump|goto)/.test(rule)))
      return mayReturn ? undefined : 'drop';
  }
  return undefined;
}

function iptablesFilter(text: string): Table {
  const filter = /^\*filter$.*?^COMMIT$/ms.exec(text)?.[0] ?? '';
  const table = new Map<string, string[]>();
  for (const [, chain = '', policy = ''] of filter.matchAll(/^:(\S+) (\S+)/gm))
    table.set(chain, chain === 'FORWARD' ? [`hook forward policy ${policy.toLowerCase()};`] : []);
  for (const [, chain = '', rule = ''] of filter.matchAll(/^-A (\S+) (.*)/gm))
    table.get(chain)?.push(TO_NFT.reduce((result, [from, to]) => result.replace(from, to), rule));
  return table;
}

function nftTables(text: string): readonly Table[] {
  return [...text.matchAll(/^table (?:ip|inet) .*?^\}/gms)].map(([table]) => {
    const chains = [...table.matchAll(/^\tchain (\S+) \{(.*?)^\t\}/gms)];
    return new Map(chains.map(([, name = '', rules = '']) => [name, rules.split('\n')]));
  });
}
