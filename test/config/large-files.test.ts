/**
 * A cluster.xml with thousands of services and copy-and-paste mistakes loads quickly. With quadratic algorithms,
 * each of these cases took minutes or exhausted memory, which the test timeout detects.
 */
import { expect, test } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { MASK } from '#src/base/secrets/secret-parts.ts';
import { loadConfig } from '#src/config/load.ts';
import { unmask } from '#src/config/secrets/masked.ts';
import { maskSecrets, secretAttributes } from '#src/config/secrets/secrets.ts';

const MANY = 6_000;
const secret = secretAttributes(agents);

function file(service: (index: number) => string, between = ''): string {
  const services = Array.from({ length: MANY }, (_, index) => service(index)).join(`${between}\n`);
  return `<cluster name="large" config_version="1">
<clusternodes><clusternode name="n1" nodeid="1"><address ip="127.1.2.3"/></clusternode></clusternodes>
<fence_daemon allow_none="1"/><rm>
${services}</rm></cluster>`;
}

function read(text: string): ReturnType<typeof loadConfig> {
  return loadConfig(text, 'cluster.xml', agents);
}

test('a contradictory group is reported once per service', () => {
  const { config, problems } = read(
    file((index) => `<service name="s${index}" keep_apart="g" keep_together="g"/>`),
  );
  expect(config).toBeUndefined();
  expect(problems).toHaveLength(1_001);
  expect(problems[0]?.message).toContain(
    'it must run on the same node as service:s1, but both have keep_apart',
  );
  expect(problems.at(-1)?.message).toMatch(/^\d+ more problems are not shown/);
});

test('all unknown dependencies are reported, the first with a suggestion', () => {
  const { problems } = read(file((index) => `<service name="s${index}" depend="service:t${index}"/>`));
  const missing = problems.filter(({ message }) => message.includes('unknown service "service:t'));
  expect(missing).toHaveLength(1_000);
  expect(missing[0]?.hint).toContain('did you mean');
});

test('text between elements, with entities, is ignored with a warning', () => {
  const { config, problems } = read(file((index) => `<service name="s${index}"/>`, 'a&amp;b'));
  expect(config?.services).toHaveLength(MANY);
  expect(problems.some(({ message }) => message === 'text between elements is ignored')).toBe(true);
});

test('a very long dependency chain is valid, and is reported if it forms a cycle', () => {
  const chain = (index: number): string =>
    `<service name="s${index}"${index === 0 ? '' : ` depend="service:s${index - 1}"`}/>`;
  expect(read(file(chain)).config?.services).toHaveLength(MANY);
  const circle = read(
    file((index) => (index === 0 ? `<service name="s0" depend="service:s${MANY - 1}"/>` : chain(index))),
  );
  const reported = circle.problems.filter(({ message }) => message.includes('circular dependency'));
  expect(reported.map(({ message }) => message)).toEqual([
    expect.stringMatching(/circular dependency: service:s0 -> service:s5999 -> .* -> \.\.\. -> service:s0$/),
  ]);
});

test('a very long word neither exposes a password nor stalls the check', () => {
  const word = '_'.repeat(2_000_000);
  const shown = maskSecrets(`<!-- ${word} --><a passwd="secret" ${word}/>`, secret);
  expect(shown).toContain(`passwd="${MASK}"`);
});

test('hidden values are restored in a text full of unclosed comments', () => {
  const text = `<cluster passwd="${MASK}">${'<!--'.repeat(500_000)}`;
  expect(unmask(text, 'cluster.xml', undefined, secret).problems).toHaveLength(1);
});
