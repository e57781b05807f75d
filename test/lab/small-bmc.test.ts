/** The small BMC controls the power of a lab node, and resets a node that stops feeding its watchdog. */
import { expect, onTestFinished, test } from 'vitest';
import { createLab } from './lab.ts';

test('a node is reset by its watchdog, and powered off by its peer', {
  timeout: 90_000,
}, async () => {
  const lab = await createLab({ smallBmc: { watchdogMs: 500 } });
  onTestFinished(() => lab.destroy());
  await Promise.all(lab.nodes.map((node) => lab.boot(node)));
  await lab.exec('n2', ['sh', '-c', `printf '\\0' >>${lab.watchdogFile('n2')}`]);
  const happened = async () => (await lab.powerLog('n2')).map(({ what }) => what);
  await expect.poll(happened, { timeout: 30_000 }).toEqual(['boot', 'off', 'boot']);

  const login = ['-I', 'lanplus', '-C', '17', '-H', lab.bmcAddress('n2'), '-U', 'admin', '-E'];
  await lab.exec('n1', ['ipmitool', ...login, 'chassis', 'power', 'off'], {
    env: { IPMI_PASSWORD: 's3cret' },
  });
  expect(await lab.power('n2')).toBe('off');
  expect(await lab.alive('n2')).toBe(false);
  expect((await lab.orders('n2')).map(({ order }) => order)).toEqual(['set reset 1', 'set power 0']);
});
