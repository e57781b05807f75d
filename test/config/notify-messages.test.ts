/** The configuration that <notify> produces, and the messages for mistakes in it. */
import { expect, test } from 'vitest';
import { broken, load, SAMPLE } from './sample.ts';

const CMAN = '<cman two_node="1" expected_votes="1"/>';

test('programs and addresses are listed in file order', () => {
  const notify =
    '<notify program="/bin/page" events="fence.* node.lost"/><notify url="https://h.example/x" events="*" timeout="3s"/>';
  const { config, problems } = load(SAMPLE.replace(CMAN, `${CMAN}${notify}`));
  expect(problems.filter(({ severity }) => severity === 'error')).toEqual([]);
  expect(config?.notify).toEqual([
    { kind: 'program', target: '/bin/page', events: ['fence.*', 'node.lost'], timeout: 10_000 },
    { kind: 'url', target: 'https://h.example/x', events: ['*'], timeout: 3_000 },
  ]);
});

test.each([
  ['<notify events="*"/>', 'either program or url is required'],
  ['<notify program="page-me" events="*"/>', 'program must be an absolute path, not "page-me"'],
  ['<notify program="/bin/page"/>', 'attribute "events" is missing'],
  ['<notify program="/bin/page" events="fence.*.x"/>', '"fence.*.x" is not a valid event name'],
  ['<notify program="/bin/page" url="https://h.example/" events="*"/>', 'program and url cannot both be set'],
  ['<notify url="h.example" events="*"/>', 'url must start with http:// or https:// and include a host'],
  [
    '<notify url="ftp://h.example/" events="*"/>',
    'url must start with http:// or https:// and include a host',
  ],
  ['<notify url="https://me:pw@h.example/" events="*"/>', 'credentials in url are not supported'],
])('%s is refused', (element, expected) => {
  const found = broken(CMAN, `${CMAN}${element}`);
  expect(found.join('\n')).toContain(`<notify>: ${expected}`);
  expect(found.join('\n')).not.toContain('me:pw');
});

test.each([
  ['service.faild', 'did you mean "service.failed"?'],
  ['node.lsot', 'did you mean "node.lost"?'],
  ['fnece.*', 'did you mean "fence.*"?'],
  ['ping', 'did you mean "ping.*"?'],
  ['witness.vanished', 'available: witness.back, witness.silent'],
  ['disk.full', 'see docs/events.md for the full list'],
])('events="%s" is a warning because it never matches', (event, hint) => {
  const notify = `<notify program="/bin/page" events="node.lost ${event}"/>`;
  const { config, problems } = load(SAMPLE.replace(CMAN, `${CMAN}${notify}`));
  expect(config?.notify?.[0]?.events).toEqual(['node.lost', event]);
  expect(problems.filter(({ message }) => message.includes('<notify>'))).toEqual([
    expect.objectContaining({
      severity: 'warning',
      line: expect.any(Number),
      message: `<notify>: unknown event "${event}" never triggers a notification`,
      hint: expect.stringContaining(hint),
    }),
  ]);
});

test('an alias selects the event with its released name', () => {
  const notify = '<notify program="/bin/page" events="config.applied fence.command-sent fence.shot"/>';
  const { config, problems } = load(SAMPLE.replace(CMAN, `${CMAN}${notify}`));
  expect(problems.filter(({ path }) => path.includes('notify'))).toEqual([]);
  expect(config?.notify?.[0]?.events).toEqual(['config.in-force', 'fence.shot', 'fence.shot']);
});
