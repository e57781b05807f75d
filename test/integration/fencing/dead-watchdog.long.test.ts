/** The setup that `picket init` recommends, on boards whose watchdog accepts feeding but never fires. */
import { expect, onTestFinished, test } from 'vitest';
import { createGuestHosts } from '#test/lab/guest-hosts.ts';
import { bmcsFor, bootScript, bootWitness, initialize } from '#test/lab/initialized.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { installReleased } from '#test/released/install.ts';
import { ifThorough } from '#test/runner/full-length.ts';

const missing = await libvirtMissing();

/** Cuts n1 off together with its BMC, and resolves when its guest has started on n2. */
async function failOver(deaf: boolean, release?: '9313c084') {
  const hosts = await createGuestHosts(
    { db: { home: 'n1', deaf } },
    {
      hardware: { ...bmcsFor({ witness: true }), chipsetWatchdogMs: 3_600_000 },
      async configure(lab, services) {
        await initialize(lab, { witness: true, services });
        await bootWitness(lab);
      },
      daemon(lab, node) {
        if (release === undefined || node !== 'n1') return bootScript(lab, node);
        installReleased(`${lab.shared}/released`, release);
        return bootScript(lab, node, `${lab.shared}/released`);
      },
    },
  );
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(await hosts.logs());
    await hosts.destroy();
  });
  const { lab } = hosts;
  await expect
    .poll(async () => (await hosts.status('n2')).nodes[0]?.fencing?.powerLoss, { timeout: 60_000 })
    .toMatchObject({ survives: 'yes' });

  await lab.setBootDelay('n1', 'never');
  await lab.setReach('n1', 'silent');
  await lab.cutLinks('n1', { bmc: true });
  await hosts.started('db', 'n2');
  return hosts;
}

test.skipIf(missing)(
  'a host that is cut off with its BMC resets itself before its guest starts on the peer',
  async () => {
    // The guest ignores the request to shut down, so only a reset can stop it in time.
    const hosts = await failOver(true);
    expect(await hosts.lab.alive('n1')).toBe(false);
    expect(hosts.watch.doubles).toEqual([]);
    expect((await hosts.guest('db').console()).map(({ word }) => word)).not.toContain('SPLIT-BRAIN');
  },
);

ifThorough(test.skipIf(missing))(
  'a host with version 0.2.0, which has no reset in software, is contained when it returns',
  async () => {
    const hosts = await failOver(true, '9313c084');
    await hosts.lab.heal('n1');
    await hosts.statusShows('n1', /recorded as off but is still running/, 30_000);
    await hosts.statusShows('n2', /recorded as off but still sends heartbeats/);
    expect((await hosts.status('n2')).nodes.map(({ standing }) => standing)).toEqual(['lost', 'member']);
    await hosts.started('db', 'n2');
  },
);

ifThorough(test.skipIf(missing))('a host with version 0.2.0 that has stopped its guest rejoins', async () => {
  const hosts = await failOver(false, '9313c084');
  await hosts.lab.heal('n1');
  await hosts.together();
  await hosts.neverTwice();
});
