/**
 * Runs numbered steps on stock hosts. A step fails if AppArmor denies anything, a host reboots or is fenced, or a guest
 * loses a write. Steps share no state except that of the hosts, so each can be repeated on hosts that stay up.
 */
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { VERSION } from '#src/wire/version.ts';
import { brokenCounts } from '#test/lab/guest-hosts.ts';
import { buildPackages } from '#test/lab/package.ts';
import { consoleOf, createBareHosts, shell } from '../bare-hosts.ts';
import { PASSWORD } from '../cluster.ts';
import { cacheDirectory } from '../image/cache.ts';
import { attachVmLab, type VmLab } from '../lab.ts';

const DIAGNOSTICS = `exec 2>&1; set -x; uptime; systemctl --failed; cat /proc/drbd; ps -eo pid,user,label,stat,etime,time,args f
  for pid in $(pgrep --runstates D); do tail -v -n 40 /proc/$pid/stack; done; dmesg | tail -n 200
  nft list ruleset; tail -n 20 /var/log/libvirt/qemu/*.log; timeout 60 virsh list --all; timeout 90 picket status`;

export function onBoth(lab: VmLab, script: string): Promise<readonly string[]> {
  return Promise.all(lab.nodes.map((node) => shell(lab, node, script)));
}

/** The denials since the last call, or else since the boot. */
export async function newDenials(lab: VmLab): Promise<readonly string[]> {
  const logs = await onBoth(
    lab,
    'journalctl -q --cursor-file=/run/lab-cursor _TRANSPORT=kernel _TRANSPORT=audit',
  );
  return logs.join('').match(/.*apparmor="DENIED".*/g) ?? [];
}

async function bootsAndFences(lab: VmLab): Promise<unknown> {
  return {
    boots: await onBoth(lab, 'cat /proc/sys/kernel/random/boot_id'),
    powerCommands: await Promise.all(lab.nodes.map((node) => lab.orders(node))),
  };
}

async function saveDiagnostics(lab: VmLab, node: string, step: number): Promise<void> {
  const file = `${cacheDirectory()}/stock-step-${step}-${node}.log`;
  const state = await lab.exec(node, ['bash', '-c', DIAGNOSTICS]).then(({ stdout }) => stdout, String);
  await writeFile(file, `${await lab.console(node)}\n${state}`);
  console.error(`The journal and the state of ${node} are in ${file}`);
}

/** Returns the function that defines the next step. The package of the current checkout is in /shared/packages. */
export function useStockHosts(): (title: string, body: (lab: VmLab) => Promise<void>) => void {
  let lab: VmLab;
  let count = 0;
  let isBroken = false;
  beforeAll(async () => {
    const running = process.env['PICKET_LAB_PAIR'];
    lab = await (running === undefined
      ? createBareHosts({ stock: true, recommended: true })
      : attachVmLab(running, PASSWORD));
    const packages = `${lab.shared}/packages`;
    await rm(packages, { recursive: true, force: true });
    await mkdir(packages);
    await buildPackages(packages, { '.deb': [VERSION] }, { quick: false });
    if (running !== undefined) await Promise.all(lab.nodes.map((node) => lab.reach(node)));
  });
  afterAll(() => lab?.destroy());

  return (title, body) => {
    const number = ++count;
    test(`step ${number}: ${title}`, async ({ skip, onTestFailed }) => {
      skip(isBroken, 'an earlier step has failed');
      onTestFailed(
        async () => void (await Promise.all(lab.nodes.map((node) => saveDiagnostics(lab, node, number)))),
      );
      isBroken = true;
      const before = await bootsAndFences(lab);
      await body(lab);
      expect(await bootsAndFences(lab)).toEqual(before);
      // A soft failure does not prevent the next step, so that one run finds all denials.
      isBroken = false;
      expect.soft(await newDenials(lab)).toEqual([]);
      expect.soft(brokenCounts('web0', await consoleOf(lab, 'web0'))).toEqual([]);
    });
  };
}
