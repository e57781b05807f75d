/** The initial cluster.xml is valid for any answers, and contains exactly those answers. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isName } from '#src/admin/setup/answers.ts';
import { supportingFiles } from '#src/admin/setup/cluster-files.ts';
import { type ClusterAnswers, clusterText } from '#src/admin/setup/cluster-text.ts';
import { passwordFiles } from '#src/admin/setup/node-fencing.ts';
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';

const name = fc.stringMatching(/^[\w.@+-]{1,12}$/).filter(isName);
const bmcOf = (index: number) =>
  fc.record({
    methods: fc
      .constantFrom(
        ['fence_ipmi'],
        ['fence_ilo4'],
        ['fence_ipmilan'],
        ['fence_ipmi', 'fence_redfish_builtin'],
      )
      .map((all) => all.map((agent) => ({ agent, attributes: {} }))),
    ip: fc.constant(`10.9.0.${index + 1}`),
    user: fc
      .string({ minLength: 1, unit: fc.constantFrom('a', '"', '<', '&', ' ', 'ä') })
      .filter((text) => text.trim() === text),
    password: fc.string({ minLength: 1 }),
  });

const PDU = {
  name: 'pdu',
  agent: 'fence_apc',
  attributes: { ip: '10.9.1.1' },
  secret: { attribute: 'password', value: 'x' },
  isConfigured: false,
};

const answers: fc.Arbitrary<ClusterAnswers> = fc
  .record({
    name,
    links: fc.uniqueArray(name, { minLength: 1, maxLength: 3 }),
    names: fc.uniqueArray(name, {
      minLength: 2,
      maxLength: 4,
      selector: (text) => text.toLowerCase().split('.')[0],
    }),
    hasBmc: fc.boolean(),
    hasPdu: fc.boolean(),
    witness: fc.boolean(),
    watchdog: fc.boolean(),
    ping: fc.boolean(),
  })
  .chain(({ names, hasBmc, hasPdu, witness, watchdog, ping, ...rest }) =>
    fc.tuple(...names.map((_, index) => bmcOf(index))).map((bmcs) => ({
      ...rest,
      nodes: names.map((node, index) => ({
        name: node,
        ips: rest.links.map((_, link) => `10.${link}.0.${index + 1}`),
        bmc: hasBmc ? bmcs[index] : undefined,
        outlets: hasPdu ? [{ pdu: PDU, plug: String(index + 1) }] : [],
        self: watchdog && (witness || names.length > 2),
      })),
      ping: ping && !witness && names.length === 2 ? '10.0.0.254' : undefined,
      witness: witness ? '10.8.0.1' : undefined,
      // `picket init` rejects the other combinations.
      watchdog: watchdog && (witness || names.length > 2),
    })),
  );

test('it is valid, and contains every answer but no password', async () => {
  await fc.assert(
    fc.property(answers, (given) => {
      const text = clusterText(given);
      const { config, problems } = loadConfig(text, 'cluster.xml', agents, true);
      expect(problems.filter(({ severity }) => severity === 'error')).toEqual([]);
      expect(config?.nodes.map((node) => [node.name, ...node.addresses.map(({ ip }) => ip)])).toEqual(
        given.nodes.map((node) => [node.name, ...node.ips]),
      );
      const devices = config?.nodes.map(({ fence }) => fence[0]?.devices[0]?.attributes);
      expect(devices?.map((device) => device?.['username'])).toEqual(given.nodes.map(({ bmc }) => bmc?.user));
      expect(config?.fencing.allowNone).toBe(
        !given.watchdog && given.nodes.some(({ bmc, outlets }) => bmc === undefined && outlets.length === 0),
      );
      const secrets = passwordFiles(given.nodes).map(({ path }) => path);
      expect(config && supportingFiles(config).toSorted()).toEqual(
        ['/etc/picket/authkey', ...secrets].toSorted(),
      );
    }),
    { numRuns: 150 },
  );
});

test('services that are added later get no warning about rgmanager', async () => {
  const services = `<vm name="db" priority="7"/><vm name="web" depend="vm:db" exclusive="2"/>`;
  const [text = ''] = (await fc.sample(answers, { numRuns: 1 })).map(clusterText);
  const { config, problems } = loadConfig(
    text.replace(/(<rm .*)\/>/, `$1>${services}</rm>`),
    'f',
    agents,
    true,
  );
  expect(config?.services).toHaveLength(2);
  expect(problems.filter(({ message }) => message.includes('rgmanager'))).toEqual([]);
});
