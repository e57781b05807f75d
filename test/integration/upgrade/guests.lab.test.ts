/** Trial starts, storage reads and failovers of guests in a half-upgraded cluster. */
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { createGuestHosts } from '#test/lab/guest-hosts.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { daemonWithNas, signalNas } from '#test/lab/nas.ts';
import { DEADTIME } from '#test/lab/picket.ts';
import { installReleased } from '#test/released/install.ts';

const missing = await libvirtMissing();
const WITHIN = 120_000;
/** Only a trial start detects that this device is missing. */
const SERIAL = "<serial type='dev'><source path='/run/radio'/><target port='1'/></serial>";
const FIRST_PORT = "<target port='0'/>";
/** libvirt changes the owner of the device, so this must not be a link into this machine's /dev. */
const PLUG = 'mknod /run/radio c 1 3';

test.skipIf(missing).each([
  ['coordinator', 'n1', 'n2'],
  ['member', 'n2', 'n1'],
])(
  'the %s runs a release, and the faults of the upgraded standby are reported',
  async (_, old, standby) => {
    const hosts = await createGuestHosts(
      { web0: { home: old } },
      {
        deadtime: DEADTIME,
        daemon(lab, node) {
          if (node !== old) return `${PLUG}\n${daemonWithNas(lab, node, ['web0'])}`;
          const file = `${lab.shared}/web0.xml`;
          writeFileSync(file, readFileSync(file, 'utf8').replace('</serial>', `${FIRST_PORT}$&${SERIAL}`));
          installReleased(`${lab.shared}/released`);
          return `${PLUG}\n${daemonWithNas(lab, node, ['web0'], `${lab.shared}/released`)}`;
        },
      },
    );
    onTestFinished(() => hosts.destroy());
    const { lab } = hosts;
    async function bothAre(state: string, cause = ''): Promise<void> {
      for (const node of [standby, old])
        await expect
          .poll(async () => JSON.stringify((await hosts.status(node)).readiness), {
            timeout: WITHIN,
            message: node,
          })
          .toMatch(new RegExp(`^\\{"state":"${state}".*${cause}`));
    }
    await bothAre('ready');

    await lab.exec(standby, ['rm', '/run/radio']);
    expect((await hosts.picket(standby, 'doctor')).stdout).toContain('/run/radio');
    await bothAre('not-ready', '/run/radio');
    await lab.exec(standby, ['sh', '-c', PLUG]);
    await hosts.picket(standby, 'doctor');
    await bothAre('ready');

    await signalNas(lab, standby, 'STOP');
    await bothAre('not-ready', '/srv/nas.* does not respond');
    await signalNas(lab, standby, 'CONT');
    await bothAre('ready');

    for (const [victim, survivor] of [
      [old, standby],
      [standby, old],
    ] as const) {
      await lab.setBootDelay(victim, 'never');
      await lab.kill(victim);
      await hosts.started('web0', survivor);
      await hosts.guest('web0').ticks();
      if (victim === standby) break;
      await lab.setBootDelay(victim, 0);
      await hosts.boot(victim);
      await hosts.together();
      await bothAre('ready');
    }
    await hosts.neverTwice();
  },
  600_000,
);
