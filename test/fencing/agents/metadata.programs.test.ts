import { expect, test } from 'vitest';
import { type Commands, pause } from '#src/base/ports.ts';
import { createAgentCatalog } from '#src/fencing/agents/catalog.ts';
import { parseMetadata } from '#src/fencing/agents/metadata.ts';
import { createClock, createTimeline } from '#src/sim/clock.ts';
import { agentDirectory } from '#test/fencing/support/agents.ts';
import { realPorts } from '#test/fencing/support/world.ts';
import { SILENT } from '#test/host/silent-log.ts';

test('actions and parameters are read', () => {
  const metadata = parseMetadata(`<?xml version="1.0" ?>
    <resource-agent name="fence_x" shortdesc="X &amp; Y"><parameters><parameter name="ip"><content type="string"/></parameter></parameters>
    <actions><action name="on" automatic="0"/><action name="off"/></actions></resource-agent>\n`);
  expect(metadata?.name).toBe('fence_x');
  expect([...(metadata?.actions ?? [])]).toEqual(['on', 'off']);
  expect([...(metadata?.parameters.keys() ?? [])]).toEqual(['ip']);
});

test.each([
  '',
  'usage: fence_x',
  '<resource-agent><actions>',
  '<html><action name="off"/></html>',
  '<resource-agent name="x"/>',
  '<!DOCTYPE a [<!ENTITY b "c">]><resource-agent name="&b;"/>',
])('invalid metadata is rejected: %j', (text) => expect(parseMetadata(text)).toBeUndefined());

test('the installed agents report their actions', async () => {
  const catalog = createAgentCatalog(realPorts());
  const [ipmi, kdump] = await Promise.all([
    catalog.metadata('fence_ipmilan'),
    catalog.metadata('fence_kdump'),
  ]);
  expect([...(ipmi?.actions ?? [])]).toEqual(
    expect.arrayContaining(['on', 'off', 'reboot', 'status', 'monitor']),
  );
  expect(ipmi?.parameters.has('passwd')).toBe(true);
  expect(kdump?.actions.has('status')).toBe(false);
});

test('an agent is queried once, and one without metadata returns nothing', async () => {
  const agents = await agentDirectory();
  try {
    const once = await agents.script(
      'once',
      `echo x >>'${agents.path}/asked'; echo '<resource-agent name="a"><action name="off"/></resource-agent>'`,
    );
    const mute = await agents.script('mute', 'exit 1');
    const catalog = createAgentCatalog(realPorts());
    await catalog.metadata(once);
    expect((await catalog.metadata(once))?.name).toBe('a');
    expect(await agents.read('asked')).toBe('x');
    expect(await catalog.metadata(mute)).toBeUndefined();
    expect(await catalog.metadata('/nowhere/fence_x')).toBeUndefined();
  } finally {
    await agents.remove();
  }
});

test('a slow query continues in the background, and the next caller gets its result', async () => {
  const timeline = createTimeline();
  const clock = createClock(timeline, 0, { over: false });
  const output = '<resource-agent name="fence_x"><actions><action name="off"/></actions></resource-agent>';
  const commands: Commands = {
    ...realPorts().commands,
    async run() {
      await pause(clock, 8_000);
      return { kind: 'exited', code: 0, stdout: output, stderr: '' };
    },
  };
  const catalog = createAgentCatalog({ commands, clock, log: SILENT });
  const answers: (string | undefined)[] = [];
  const ask = (): void => void catalog.metadata('fence_x').then((found) => answers.push(found?.name));
  ask();
  await timeline.run(5_000, () => {});
  ask();
  await timeline.run(4_000, () => {});
  ask();
  await timeline.run(1, () => {});
  expect(answers).toEqual([undefined, undefined, 'fence_x']);
});
