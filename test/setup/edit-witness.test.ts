/** The changes that `picket witness add` and `remove` make to cluster.xml. */
import { expect, test } from 'vitest';
import { good } from '#src/admin/setup/cluster-files.ts';
import { clusterText } from '#src/admin/setup/cluster-text.ts';
import { addWitness, removeSelfFencing, removeWitness } from '#src/admin/setup/edit-witness.ts';
import { agents } from '#src/agents/registry.ts';
import { valid } from '#src/apps/cli/shared/ask.ts';
import { loadConfig } from '#src/config/load.ts';

const [WITNESS, ROUTER] = ['10.0.0.9', '10.0.0.254'];

function initial(witness: string | undefined, self: boolean): string {
  const nodes = [1, 2].map((id) => ({
    name: `n${id}`,
    ips: [`10.0.0.${id}`],
    bmc: { ip: `10.9.0.${id}`, user: 'a', password: 'b', methods: [{ agent: 'fence_ipmi', attributes: {} }] },
    outlets: [],
    self,
  }));
  const ping = witness === undefined ? ROUTER : undefined;
  return clusterText({ name: 'c', links: ['eth0'], nodes, ping, witness, watchdog: self });
}

const PAIR = initial(undefined, false);
const added = (text: string, self = true): string => valid(addWitness(text, good(text), WITNESS, self)).text;
const removed = (text: string): string => {
  const first = valid(removeSelfFencing(text, good(text))).text;
  return valid(removeWitness(first, good(first), ROUTER)).text;
};
const unnumbered = (text: string): string => text.replace(/config_version="\d+"/, '');

test('the result is the file that picket init writes, also when the setup is completed later', () => {
  const witnessed = added(PAIR, false);
  expect(unnumbered(witnessed)).toBe(unnumbered(initial(WITNESS, false)));
  expect(unnumbered(added(PAIR))).toBe(unnumbered(initial(WITNESS, true)));
  expect({ ...good(added(witnessed)), version: 1 }).toEqual(good(initial(WITNESS, true)));
});

test('the witness is optional, unless an operator has declined that', () => {
  const optional = (attribute: string): unknown =>
    good(added(initial(WITNESS, true).replace('<witness', `$&${attribute}`))).quorum.witness?.optional;
  expect([optional(''), optional(' optional="no"')]).toEqual([true, undefined]);
});

test('a repeated change keeps the text and its version', () => {
  expect(added(added(PAIR))).toBe(added(PAIR));
  expect(removed(PAIR)).toBe(PAIR);
});

test('the removal restores the file, except for the armed watchdog, which a new witness uses again', () => {
  const back = removed(added(PAIR));
  expect(unnumbered(back).replace(/ *<watchdog\/>\n/, '')).toBe(unnumbered(PAIR));
  expect({ ...good(added(back)), version: 1 }).toEqual(good(initial(WITNESS, true)));
});

test.each([
  ['<cman two_node="1" expected_votes="1"/>', 'stop'],
  ["<cman\n    two_node = 'yes' no_quorum_policy='freeze' no_quorum_grace='7s'></cman>", 'stop'],
  ['<cman expected_votes="1"/><cman two_node="1" no_quorum_policy="freeze"/>', 'stop'],
  ['<watchdog timeout="20s"/><cman no_quorum_policy="self-fence"/>', 'self-fence'],
])('%j is converted in both directions without a warning', (elements, noQuorumPolicy) => {
  const text = PAIR.replace('<clusternodes>', `${elements}\n  $&`);
  for (const layout of [text, text.replaceAll('\n', '\r\n'), text.replaceAll(/>\s+</g, '><')]) {
    const next = added(layout);
    expect(good(next).quorum).toMatchObject({ twoNode: false, expectedVotes: 3, noQuorumPolicy });
    expect(good(removed(next))).toMatchObject({ quorum: { twoNode: true }, heartbeat: { ping: [ROUTER] } });
    for (const one of [next, removed(next)])
      expect(loadConfig(one, 'cluster.xml', agents).problems).toEqual([]);
  }
});
