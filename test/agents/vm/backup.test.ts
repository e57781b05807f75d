/** A backup gives way to a migration or a stop, and its freeze is not treated as a fault of the guest. */
import { expect, it } from 'vitest';
import { type BackupRecord, backupPaths } from '#src/libvirt/backup-record.ts';
import { type Script, scriptLibvirt } from './scripted-libvirt.ts';

const PATHS = backupPaths('/nowhere', 'g');
const TARGET = { nodeName: 'n2', addresses: ['10.0.0.2'] };
const JOB =
  '<domainbackup><server socket="/var/lib/libvirt/qemu/domain-1-g/picket-backup.sock"/></domainbackup>';
const NO_JOB = { error: 'no domain backup job present' };

async function withBackup(initial: Partial<BackupRecord>, script: Script = {}, attributes = {}) {
  const libvirt = scriptLibvirt({ domstate: ['running (booted)'], ...script }, attributes);
  const { agent, operation, calls } = libvirt;
  const { files } = operation.ports;
  const record = (fields: Partial<BackupRecord>) =>
    files.writeDurably(
      PATHS.record,
      Buffer.from(JSON.stringify({ phase: 'copying', excusedUntil: 0, ...fields })),
    );
  await record(initial);
  return {
    ...libvirt,
    record,
    migrate: async () => agent.migration?.migrate(operation, TARGET, () => {}),
    cause: async () => new TextDecoder().decode(await files.read(PATHS.cancel)),
    changes: () =>
      calls
        .map((call) => call.split(' ')[0] ?? '')
        .filter((verb) => ['migrate', 'domjobabort'].includes(verb)),
  };
}

it('a migration begins when the backup has ended its own job', async () => {
  const { migrate, advance, during, cause, changes, record } = await withBackup({});
  const result = migrate();
  await advance(1_000);
  expect([await cause(), changes()]).toEqual(['the guest is migrating to n2', []]);
  await record({ phase: 'over' });
  expect([await during(result), changes()]).toEqual([{ ok: true }, ['migrate']]);
});

it.each([
  ['aborts the job of a backup that does not react', [JOB, NO_JOB], ['domjobabort', 'migrate']],
  ["does not abort another program's job", [JOB.replace('picket-', '')], ['migrate']],
])('a migration %s', async (_, jobs, expected) => {
  const { migrate, during, changes } = await withBackup({}, { 'backup-dumpxml': jobs });
  await during(migrate());
  expect(changes()).toEqual(expected);
});

it('a frozen guest does not migrate', async () => {
  const { migrate, during, changes } = await withBackup({ phase: 'starting', excusedUntil: 180_000 });
  expect([await during(migrate()), changes()]).toMatchObject([{ ok: false }, []]);
});

it('a stop cancels the backup without waiting for it', async () => {
  const domstate = ['running (booted)', 'shut off (shutdown)'];
  const { agent, operation, during, cause, now } = await withBackup({}, { domstate });
  expect([await during(agent.stop(operation)), await cause()]).toEqual([
    { ok: true },
    'the guest is being stopped',
  ]);
  expect(now()).toBeLessThan(1_000);
});

it.each([
  ['the agent check', {}],
  ['the liveness check', { alive: 'agent' }],
])('%s tolerates a freeze for a limited time', async (_, attributes) => {
  const script = {
    dumpxml: [
      '<domain><name>g</name><devices><channel><target name="org.qemu.guest_agent.0" state="connected"/></channel></devices></domain>',
    ],
    domtime: [{ error: 'Command guest-get-time has been disabled' }],
  };
  const { agent, operation, during, advance } = await withBackup(
    { excusedUntil: 30_000 },
    script,
    attributes,
  );
  async function secondMonitor() {
    await during(agent.monitor({ ...operation, periodic: true }, 10));
    return (await during(agent.monitor({ ...operation, periodic: true }, 10))).status;
  }
  expect(await secondMonitor()).toBe('running');
  await advance(30_000);
  expect(await secondMonitor()).toBe('degraded');
});
