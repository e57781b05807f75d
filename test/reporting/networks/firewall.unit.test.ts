/** Which firewalls prove that the guests on br0 are cut off. */
import { expect, test } from 'vitest';
import type { CommandOutcome } from '#src/base/ports.ts';
import { dropsEverything } from '#src/reporting/networks/firewall.ts';

function drops(program: string, stdout: string): Promise<boolean> {
  const run = async ({ file }: { file: string }) =>
    ({ kind: 'exited', code: file === program ? 0 : 127, stdout, stderr: '' }) as CommandOutcome;
  return dropsEverything({ commands: { run } }, 'br0');
}

test.each([
  ['DROP', '-j RETURN', true],
  ['DROP', '-i br1 -j ACCEPT', true],
  ['DROP', '! -i br0 -j ACCEPT', true],
  ['DROP', '-p icmp -j ACCEPT', true],
  ['DROP', '-j LOG --log-prefix "do not accept "', true],
  ['ACCEPT', '-m comment --comment "all of it" -j REJECT', true],
  ['DROP', '-d 10.0.0.5/32 -j ACCEPT', false],
  ['DROP', '-i br+ -p tcp -m tcp --dport 443 -m state --state NEW -j ACCEPT', false],
  ['DROP', '-m physdev --physdev-in vnet0 -j ACCEPT', false],
  ['DROP', '-j NFQUEUE --queue-num 0', false],
  ['ACCEPT', '! -s 10.0.0.0/8 -j DROP', false],
  ['ACCEPT', '-s 10.0.0.0/8 -j RETURN\n-A DOCKER-USER -j DROP', false],
])('iptables with the policy %s and %j: %s', async (policy, rule, expected) => {
  const rules = `*filter
:INPUT DROP [0:0]
:FORWARD ${policy} [0:0]
:DOCKER-USER - [0:0]
-A INPUT -p tcp -j ACCEPT
-A FORWARD -j DOCKER-USER
-A FORWARD -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
-A FORWARD -i docker0 ! -o docker0 -j ACCEPT
-A DOCKER-USER ${rule}
COMMIT`;
  expect(await drops('iptables-save', rules)).toBe(expected);
});

test.each([
  ['drop', '', true],
  ['drop', 'ct state established,related accept', true],
  ['drop', 'iifname != "br0" accept', true],
  ['accept', 'oifname "br0" counter packets 1 bytes 52 drop', true],
  ['accept', 'udp dport 9 drop', false],
  ['drop', 'ip daddr @guests accept', false],
  ['drop', 'ip daddr vmap @guests', false],
])('nft with the policy %s and %j: %s', async (policy, rule, expected) => {
  const hook = `type filter hook forward priority filter; policy ${policy};`;
  const rules = `table inet filter {\n\tchain forward {\n\t\t${hook}\n\t\t${rule}\n\t}\n}`;
  expect(await drops('nft', rules)).toBe(expected);
});
