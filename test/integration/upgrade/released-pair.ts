/** A pair of version 0.3.0 with a witness, watchdogs, and the guest `db` on n1. */
import { readFile, rename, symlink, writeFile } from 'node:fs/promises';
import { expect, onTestFinished } from 'vitest';
import { createGuestHosts } from '#test/lab/guest-hosts.ts';
import { bmcsFor, bootWitness, initialize } from '#test/lab/initialized.ts';
import { PICKET_HOME } from '#test/lab/install.ts';
import type { Lab } from '#test/lab/lab.ts';
import { clusterFile, picketd, supervised } from '#test/lab/picket.ts';
import { installReleased } from '#test/released/install.ts';

export const WITHIN = { timeout: 60_000 };

const homeOf = (lab: Lab, node: string): string => `${lab.shared}/picket-${node}`;

async function install(lab: Lab, node: string, installation: string): Promise<void> {
  await symlink(installation, `${homeOf(lab, node)}.new`);
  await rename(`${homeOf(lab, node)}.new`, homeOf(lab, node));
}

/** Without a lease in cluster.xml, 0.3.0 sets the watchdog to 10 s. The hosts are destroyed at the end of the test. */
export async function releasedPair({ hasLease = false } = {}) {
  const watchdog = hasLease ? '<watchdog timeout="5s" lease="8s"' : '<watchdog';
  const hosts = await createGuestHosts(
    { db: { home: 'n1' } },
    {
      hardware: { ...bmcsFor({ witness: true }), chipsetWatchdogMs: hasLease ? 5_000 : 10_000 },
      async configure(lab, services) {
        await initialize(lab, { witness: true, services });
        const xml = await readFile(clusterFile(lab), 'utf8');
        await writeFile(clusterFile(lab), xml.replace('<watchdog', watchdog));
        await bootWitness(lab);
        installReleased(`${lab.shared}/released`);
        for (const node of lab.nodes) await install(lab, node, `${lab.shared}/released`);
      },
      daemon: (lab, node) =>
        supervised(`${picketd(lab, node, homeOf(lab, node))} --watchdog ${lab.chipsetWatchdog(node)}`),
    },
  );
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(await hosts.logs());
    await hosts.destroy();
  });
  const { lab } = hosts;

  async function upgrade(node: string): Promise<void> {
    const epoch = async (): Promise<number> => (await hosts.status(node)).view?.epoch ?? 0;
    const before = await epoch();
    await install(lab, node, PICKET_HOME);
    expect((await hosts.picket(node, 'restart-daemon')).code).toBe(0);
    await expect.poll(epoch, WITHIN).toBeGreaterThan(before);
    await hosts.together();
  }

  return { hosts, lab, upgrade };
}
