/** `picket drbd use-data` discards the newer copy, and its host returns. The kernel's DRBD then reports a split brain. */
import { expect, test } from 'vitest';
import { commandLine } from '#src/conditions/step.ts';
import { until } from '#test/lab/until.ts';
import { PATIENCE_MS, statusWhen, together } from './cluster.ts';
import type { DrbdGuest } from './drbd-guest.ts';
import { tellStories } from './stories.ts';

let guest: DrbdGuest;
/** The guest's counter goes back once, because the operator chooses the older copy. */
let rollback: readonly string[] = [];

tellStories(
  'drbd',
  (made) => {
    guest = made;
  },
  (message) => rollback.includes(message),
);

const shell = (node: string, script: string): Promise<string> =>
  guest.lab.must(node, ['sh', '-c', script], { timeout: PATIENCE_MS });
const writeLabel = (node: string, label: string): Promise<string> =>
  shell(node, `echo ${label} | dd of=/dev/drbd0 bs=1M seek=40 conv=sync,notrunc oflag=direct`);
const readLabel = (node: string): Promise<string> =>
  shell(node, 'dd if=/dev/drbd0 bs=1M skip=40 count=1 iflag=direct | tr -d "\\000"');

async function dies(node: string): Promise<void> {
  await guest.lab.setStuck(node, true);
  await guest.lab.powerOff(node);
}

async function returns(node: string): Promise<void> {
  await guest.lab.setStuck(node, false);
  await guest.lab.powerOn(node);
  guest.boots[node] = await guest.lab.reach(node, guest.boots[node]);
}

test('an operator chooses the older copy', async () => {
  await dies('n2');
  await guest.drbd.when('n1', 'I/O without the peer', /ro:Primary.* ds:UpToDate\/Outdated C r/);
  await writeLabel('n1', 'discarded');
  await dies('n1');
  await returns('n2');
  await statusWhen(guest.lab, 'n2', 'its wait', ({ waits }) =>
    waits.some(({ steps }) => steps !== undefined),
  );
  await guest.drbd.when('n2', 'a copy that may be old', /ds:Consistent\//);
  await shell('n2', 'picket confirm-down n1 --yes');
  await shell('n2', 'picket drbd use-data r0 n2 --yes');
  await guest.runsOn('n2');
  await writeLabel('n2', 'chosen');
  rollback = await guest.doubles();
  expect(rollback.length).toBeLessThanOrEqual(1);
});

test('the discarded copy returns as UpToDate, and the guest does not start on it', async () => {
  await returns('n1');
  await together(guest.lab);
  await guest.drbd.when('n1', 'a split brain', /cs:StandAlone ro:Secondary.* ds:UpToDate\/Outdated/);
  await until(
    'the reason against n1',
    async () =>
      /n1.*an operator chose the copy on n2/.test(await shell('n2', 'picket explain web0')) || undefined,
    PATIENCE_MS,
  );
  await shell('n2', 'picket stop web0 && picket enable web0');
  expect(await guest.place()).toBe('n2');
  await guest.ticks();
  expect(await readLabel('n2')).toBe('chosen\n');
});

test('the commands in status overwrite the discarded copy', async () => {
  const isSplit = ({ warning }: { readonly warning: string }): boolean => warning.includes('split brain');
  const { advice = [] } = await statusWhen(guest.lab, 'n1', 'advice', (status) =>
    (status.advice ?? []).some(isSplit),
  );
  for (const step of advice.find(isSplit)?.steps ?? []) await shell(step.on ?? '', commandLine(step));
  await guest.settled('n2');
  await statusWhen(guest.lab, 'n1', 'no split brain', (status) => !(status.advice ?? []).some(isSplit));
  await guest.migrate('n1');
  await guest.ticks();
  expect(await readLabel('n1')).toBe('chosen\n');
});
