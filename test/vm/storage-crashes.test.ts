/** Each storage command is killed during each of its steps, and then repeated. web0 keeps running throughout. */
import { expect, test } from 'vitest';
import { DEVICE, guestCreate, nextTick, reinstall } from './bare-hosts.ts';
import { defineStorageLab, MIB } from './storage-scenarios.ts';

const fixture = defineStorageLab('drbd');
const { run, ownerOf, capacityOf, boots, inSync } = fixture;

/** Repeats the command, and kills it whenever it begins a step for the first time. Returns the steps. */
async function killedAtEachStep(command: string): Promise<readonly string[]> {
  const steps: string[] = [];
  await run(': >/run/steps');
  for (;;) {
    const output = await run(`exec 3< <(exec ${command} 2>&1); pid=$!
      while read -r line <&3; do
        step=\${line#\\[*] }
        if [ "$step" = "$line" ] || grep -qxF "$step" /run/steps; then echo "$line"; continue; fi
        kill -KILL $pid; echo "$step" >>/run/steps; echo "killed: $step"; exit
      done
      wait $pid`);
    const step = /^killed: (.*)/m.exec(output)?.[1];
    if (step === undefined) return steps;
    steps.push(step);
  }
}

test('guest create', async () => {
  expect((await killedAtEachStep(guestCreate('db0'))).length).toBeGreaterThan(10);
  await nextTick(fixture.lab, 'db0');
  for (const node of fixture.lab.nodes)
    expect((await run('lvs --noheadings -o lv_name,lv_tags', node)).match(/\S+/g)).toEqual([
      'db0',
      'picket',
      'web0',
      'picket',
    ]);
});

test('disk grow', async () => {
  expect((await killedAtEachStep('picket disk grow web0 64M --yes')).length).toBeGreaterThan(2);
  expect(await capacityOf('web0')).toBeGreaterThanOrEqual(64 * MIB);
  await inSync();
});

test('guest remove', async () => {
  expect((await killedAtEachStep('picket guest remove db0 --delete-disk db0 --yes')).length).toBeGreaterThan(
    4,
  );
  for (const node of fixture.lab.nodes)
    expect(await run('lvs; ls /etc/drbd.d; virsh list --all', node)).not.toContain('db0');
});

test('node rebuild', async () => {
  if ((await ownerOf('web0')) === 'n2') await run('picket migrate web0');
  await reinstall(fixture.lab);
  await run('cat /root/.ssh/id_ed25519.pub | ssh -i /shared/operator n2 tee /root/.ssh/authorized_keys');
  expect((await killedAtEachStep(`picket node rebuild n2 --device ${DEVICE} --yes`)).length).toBeGreaterThan(
    5,
  );
  expect(await run('picket disk verify --yes')).toContain('the copies are identical');
  await run('picket migrate web0 n2');
  await nextTick(fixture.lab, 'web0');
  expect(await boots('web0')).toBe(1);
});
