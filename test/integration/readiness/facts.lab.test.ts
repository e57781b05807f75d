/** Faults that appear on the standby while everything runs, on two hosts with a real systemd and libvirt. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { type Guest, installLibvirt, libvirtMissing } from '#test/lab/libvirt.ts';
import { installLibvirtUnits, obtainLibvirtUnits } from '#test/lab/libvirt-units.ts';
import { LONG_DEADTIME } from '#test/lab/picket.ts';
import {
  createSystemdHosts,
  type SystemdHosts,
  startPicket,
  systemdMissing,
} from '#test/lab/systemd-hosts.ts';

const missing = (await systemdMissing()) ?? (await libvirtMissing());
const packages = missing === undefined ? await obtainLibvirtUnits().catch(() => undefined) : undefined;

const ISO = '/var/lib/tools.iso';
const UNIT = '[Service]\nExecStart=/bin/sleep infinity\n';
const RM = `<rm>
  <failoverdomains><failoverdomain name="n1" ordered="1"><failoverdomainnode name="n1" priority="1"/></failoverdomain></failoverdomains>
  <service name="shop" domain="n1"><ip address="10.77.0.80/24"/><systemd name="shop"/></service>
  <service name="db" domain="n1"><systemd name="db"/></service>
  <service name="job" domain="n1"><process name="job" command="/var/lib/job"/></service>
  <vm name="web" domain="n1" migrate_transport="tcp"/>
</rm>`;
const BRIDGE = 'ip link add br7 up type bridge';
const CODES = ['service.requirement-missing', 'guest.host-unfit'];

let hosts: SystemdHosts;
let guest: Guest;
beforeAll(async () => {
  if (packages === undefined) return;
  hosts = await createSystemdHosts(async (lab) => {
    guest = await (await installLibvirt(lab)).addGuest('web');
  });
  await installLibvirtUnits(hosts, packages);
  await guest.define('n1');
  for (const node of hosts.lab.nodes) {
    for (const name of ['shop', 'db'])
      await hosts.write(node, `/usr/lib/systemd/system/${name}.service`, UNIT);
    await hosts.write(node, '/var/lib/job', '#!/bin/sh\nexec sleep infinity\n', 0o755);
    await hosts.shell(node, `truncate -s 1M ${ISO}; ${BRIDGE}`);
  }
  const timing = { keepalive: '500ms', warntime: '5s', deadtime: LONG_DEADTIME, initdead: '60s' };
  await startPicket(hosts, { name: 'facts', timing, rm: RM });
  await hosts.statusWhen('n1', 'everything on n1', ({ services }) =>
    services.every(({ state, owner }) => state === 'started' && owner === 'n1'),
  );
  await hosts.shell(
    'n1',
    `virsh attach-disk web ${ISO} hdc --type cdrom --mode readonly --config; virsh attach-interface web bridge br7 --config`,
  );
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await hosts.lastOutput());
});
afterAll(() => hosts?.lab.destroy());

/** Waits until both nodes show one warning for each pattern and no others, and returns the commands that they suggest. */
async function shown(...patterns: readonly RegExp[]): Promise<readonly string[]> {
  const statuses = await Promise.all(
    hosts.lab.nodes.map((node) =>
      hosts.statusWhen(
        node,
        `the warnings ${patterns.join(', ')}`,
        ({ conditions = [] }) => {
          const texts = conditions.filter(({ code }) => CODES.includes(code)).map(({ text }) => text);
          return (
            texts.length === patterns.length && patterns.every((one) => texts.some((text) => one.test(text)))
          );
        },
        60_000,
      ),
    ),
  );
  return (statuses[0]?.warnings ?? []).flatMap((text) => /run on n2: (.*)/i.exec(text)?.[1] ?? []);
}

test.skipIf(packages === undefined)(
  'missing units, files and bridges are shown on both nodes, and clear after their repair',
  async () => {
    await hosts.shell(
      'n2',
      `mv /usr/lib/systemd/system/shop.service /var/lib; systemctl mask db; chmod -x /var/lib/job; rm ${ISO}; ip link del br7`,
    );
    const commands = await shown(
      /service:shop cannot start on n2: unit shop.service does not exist/,
      /service:db cannot start on n2: unit db.service is masked/,
      /service:job cannot start on n2: \/var\/lib\/job is not executable/,
      /web cannot start on n2: disk hdc: \S+tools.iso does not exist/,
      /web cannot start on n2: bridge br7 does not exist/,
    );
    await hosts.shell(
      'n2',
      `${commands.join('\n')}
       mv /var/lib/shop.service /usr/lib/systemd/system; truncate -s 1M ${ISO}; ${BRIDGE}`,
    );
    await shown();
    // The guest's definition is unchanged this time, and its last check had no findings.
    await hosts.shell('n2', `rm ${ISO}`);
    await shown(/web cannot start on n2: disk hdc/);
    await hosts.shell('n2', `truncate -s 1M ${ISO}`);
    await shown();
  },
  300_000,
);

test.skipIf(packages === undefined)(
  'a libvirt that is stopped on the standby is shown on both nodes, with the command that starts it',
  async () => {
    await hosts.shell('n2', "systemctl stop 'libvirtd*.socket' libvirtd");
    const commands = await shown(/web cannot start on n2: libvirt is not running/);
    await hosts.shell('n2', commands.join('\n'));
    await shown();
  },
  180_000,
);

const output = (node: string, line: string): Promise<string> =>
  hosts.shell(node, `(${line}) 2>&1 || echo "exit $?"`, { timeout: 90_000 });

test.skipIf(packages === undefined).for([
  ['n1', 'picket check --all-nodes'],
  ['n2', 'picket check'],
  ['n1', 'picket doctor'],
] as const)(
  'status on %s immediately shows a fault and a repair that %s has found',
  { timeout: 180_000 },
  async ([node, command]) => {
    const path = '/usr/lib/systemd/system/db.service';
    await hosts.write('n2', path, `${UNIT}User=nosuchuser\n`);
    await hosts.shell('n2', 'systemctl daemon-reload');
    expect(await output(node, command)).toContain('nosuchuser');
    const { readiness } = await hosts.status(node);
    expect(readiness?.nodes[0]?.down).toContain('service:db');

    await hosts.write('n2', path, UNIT);
    await hosts.shell('n2', 'systemctl daemon-reload');
    expect(await output(node, command)).not.toMatch(/systemd "db"/);
    expect(JSON.stringify((await hosts.status(node)).readiness)).not.toContain('nosuchuser');
  },
);

test.skipIf(packages === undefined)(
  'a plan shows a mistyped or copied guest and a wrong BMC password, and refuses a mistyped address',
  async () => {
    const apply = (edit: string, option: string): Promise<string> =>
      output(
        'n1',
        `picket config show | sed '${edit}' >/root/new.xml; picket config apply /root/new.xml ${option}`,
      );
    expect(await apply('s/vm name="web"/vm name="wbe"/', '--dry-run')).toContain('did you mean "web"?');
    await hosts.shell(
      'n1',
      `virsh dumpxml --inactive web | sed '/<uuid>/d; s/<name>web/<name>copy/' | virsh define /dev/stdin`,
    );
    expect(await apply('s,</rm>,<vm name="copy"/>&,', '--dry-run')).toMatch(/warning: guest copy: .*\bweb\b/);
    expect(await apply('s/"\\*\\*\\*"/"wrong"/', '--dry-run')).toMatch(
      /n2: warning: \S+ of n1: .*After this change: If n1 fails, .* n1 cannot be fenced/s,
    );
    expect(await apply('s/10.77.0.80/10.78.0.80/', '--yes')).toMatch(
      /would take down a running service.*no interface is up in the network of 10.78.0.80.*exit 1/s,
    );
    const { configVersion, services } = await hosts.status('n1');
    expect([configVersion, services.filter(({ state }) => state !== 'started')]).toEqual([1, []]);
  },
  180_000,
);
