/** The setup that `picket init` recommends, on boards whose watchdog has stopped firing since its drill. */
import { expect, onTestFinished, test } from 'vitest';
import { createGuestHosts } from '#test/lab/guest-hosts.ts';
import { bmcsFor, bootScript, bootWitness, initialize } from '#test/lab/initialized.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';

const missing = await libvirtMissing();

/** The guest ignores the request to shut down, so only a reset can stop it in time. */
async function cluster() {
  const hosts = await createGuestHosts(
    { db: { home: 'n1', deaf: true } },
    {
      hardware: { ...bmcsFor({ witness: true }), chipsetWatchdogMs: 3_600_000 },
      async configure(lab, services) {
        await initialize(lab, { witness: true, services });
        await bootWitness(lab);
      },
      daemon: bootScript,
    },
  );
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(await hosts.logs());
    await hosts.destroy();
  });
  return hosts;
}

test.skipIf(missing)(
  'a host that is cut off with its BMC resets itself before its guest starts on the peer',
  async () => {
    const hosts = await cluster();
    const { lab } = hosts;
    await expect
      .poll(async () => (await hosts.status('n2')).nodes[0]?.fencing?.powerLoss, { timeout: 60_000 })
      .toMatchObject({ survives: 'yes' });

    await lab.setBootDelay('n1', 'never');
    await lab.setReach('n1', 'silent');
    await lab.cutLinks('n1', { bmc: true });
    await hosts.started('db', 'n2');
    expect(await hosts.lab.alive('n1')).toBe(false);
    expect(hosts.watch.doubles).toEqual([]);
    expect((await hosts.guest('db').console()).map(({ word }) => word)).not.toContain('SPLIT-BRAIN');
  },
);
