/**
 * Failures that leave both hosts up. Each host must report the cause, the start time and a command. Once its condition
 * holds, that command must resolve the problem when it is run verbatim.
 */
import { readFile, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { type Onlooker, oneNight } from './operator-view.ts';

const LINK = /^link lan0: /;

/** Declares the tests. */
export function failuresWithBothUp(onlooker?: Onlooker): void {
  const fixture = oneNight({ disk: '8m', deadtime: '7s', onlooker });

  test('one of two cables is pulled', async () => {
    const { night } = fixture;
    await night.lab.cutLinks('n2', { only: 'lan0' });
    const reports = await night.both(/^link lan0: down between .* \(n2: no carrier\); lan1 is fine/);
    await night.lab.heal('n2');
    for (const { steps } of reports) expect(await night.type(steps[0], 'n1')).toContain('state UP');
    await Promise.all([night.silent('n1', LINK), night.silent('n2', LINK)]);
  });

  test('one link works in one direction only', async () => {
    const { night } = fixture;
    await night.lab.setFaults([{ from: 'n2', to: 'n1', networks: ['lan0'] }]);
    const reports = await night.both(/^link lan0: n1 receives no heartbeats from n2; lan1 is fine/);
    await night.lab.setFaults([]);
    for (const [index, { steps }] of reports.entries()) await night.type(steps[0], `n${index + 1}`);
    await Promise.all([night.silent('n1', LINK), night.silent('n2', LINK)]);
  });

  test('services fail to start, or keep failing', async () => {
    const { night } = fixture;
    const { shared } = night.lab;
    const process = (name: string, command: string): string =>
      `<service name="${name}"><process name="${name}" command="${command}"/></service>`;
    const address = (ip: string): string =>
      `<service name="address"><ocf name="ip" provider="heartbeat" agent="IPaddr2" nic="eth0" ${ip}/></service>`;
    const wrong = [
      process('missing', `${shared}/shopd`),
      process(
        'flaky',
        `[ -e ${shared}/room ] || { sleep 1; echo too many open files &gt;&amp;2; exit 1; }; exec sleep infinity`,
      ),
    ];
    // The push waits for services that may still start.
    const pushed = night.push({ version: 2, services: [...wrong, address('')].join('\n') });

    const missing = await night.both(/^service:missing (failed to start|keeps failing): .*shopd: not found/);
    const flaky = await night.both(/^service:flaky (failed to start|keeps failing): .*too many open files/);
    const wait = await night.both(
      /^service:address failed to start: .*the ip parameter\) is mandatory.* \(on n1 and n2\)/,
    );

    await writeFile(`${shared}/shopd`, '#!/bin/sh\nexec sleep infinity\n', { mode: 0o755 });
    await writeFile(`${shared}/room`, '');
    // A service that keeps failing is retried automatically.
    for (const [{ steps }] of [missing, flaky]) {
      const again = steps.find(({ command }) => command.includes('enable'));
      if (again !== undefined) await night.type(again, 'n1');
    }
    await pushed;
    // A wrong parameter is corrected in cluster.xml.
    const services = [...wrong, address('ip="10.77.0.80"')].join('\n');
    expect(wait[1].steps.map(({ command }) => command.join(' '))).toContain('picket config edit');
    await night.push({ version: 3, services });
    await night.well();
    await night.push({ version: 4 });
  });

  test('a service cannot be stopped', async () => {
    const { night } = fixture;
    const { shared } = night.lab;
    const busy = `${shared}/busy`;
    const script = `#!/bin/sh
case $1 in
start) touch /run/busy ;;
status) [ -e /run/busy ] || exit 3 ;;
stop) [ ! -e ${busy}.why ] || { cat ${busy}.why >&2; exit 1; }; rm -f /run/busy ;;
esac
`;
    await writeFile(busy, script, { mode: 0o755 });
    await writeFile(`${busy}.why`, 'device is busy\n');
    await night.push({
      version: 5,
      services: `<service name="busy" domain="on-n1"><script name="busy" file="${busy}"/></service>`,
    });
    await night.well();
    await night.shell('n1', 'picket disable busy');
    const [, there] = await night.both(/^service:busy failed: .*device is busy/);
    await night.shell('n1', `rm ${busy}.why`);
    // An unfinished edit of cluster.xml must not affect what is stopped.
    const active = await readFile(`${night.lab.disk('n1')}/etc/cluster.xml`, 'utf8');
    await night.write('n1', 'cluster.xml', '<cluster');
    await night.type(
      { command: /\(run ([^)]*) there\)/.exec(there.text)?.[1]?.split(' ') ?? ['false'] },
      'n1',
    );
    await night.write('n1', 'cluster.xml', active);
    for (const step of there.steps) await night.type(step, 'n2');
    await night.well();
    await night.push({ version: 6 });
  });

  test('a service depends on one that an operator has disabled', async () => {
    const { night } = fixture;
    const shop = `<service name="shop" depend="service:base"><process name="shop" command="exec sleep infinity"/></service>`;
    await night.push({ version: 7, services: shop });
    await night.well();
    // A tired operator makes a typo.
    const typo = await night.shell('n1', 'picket disable bse');
    expect(typo.stderr).toContain('did you mean service:base?');
    await night.shell('n1', 'picket disable base');
    const [, there] = await night.both(
      /^service:shop cannot start because it depends on service:base \(disabled/,
    );
    await night.type(there.steps[0], 'n2');
    await night.well();
    await night.push({ version: 8 });
  });

  test('a service was frozen and forgotten', async () => {
    const { night } = fixture;
    const before = Date.now();
    await night.shell('n1', 'picket freeze base');
    const [, there] = await night.both(/^service:base is frozen by \S+; /);
    expect(there.since).toBeGreaterThanOrEqual(before);
    await night.type(there.steps[0], 'n2');
    await Promise.all([night.silent('n1', /is frozen/), night.silent('n2', /is frozen/)]);
  });

  test('a clock is an hour ahead', async () => {
    const { night } = fixture;
    await night.shell('n2', 'echo 3600000 >/run/clock');
    const [here] = await night.both(/^the clock of n[12] is 60 min (ahead of|behind) n[12]/);
    for (const step of here.steps) await night.type(step, 'n1');
    await Promise.all([night.silent('n1', /^the clock/), night.silent('n2', /^the clock/)]);
  });

  test('a daemon stalled for less than deadtime', async () => {
    const { night } = fixture;
    const linkFailures = async () =>
      (await night.shell('n1', 'picket events')).stdout.match(/.*one-way link failure.*/g) ?? [];
    const before = await linkFailures();
    await night.shell('n2', 'pid=$(cat /run/picketd.pid); kill -STOP $pid; sleep 2; kill -CONT $pid');
    const [here] = await night.both(/^n2 stalled and has recovered: .* unresponsive for \d\.\d s/);
    expect(await night.type(here.steps[0], 'n1')).toMatch(/deadtime/);
    expect(before).toEqual(expect.arrayContaining(await linkFailures()));
  });

  test('one node has a different cluster.xml with the same version', async () => {
    const { night } = fixture;
    const { configVersion: version } = await night.status('n2');
    await night.write('n2', 'cluster.xml', night.xml({ version, services: '<service name="other"/>' }));
    await night.shell('n2', 'picket restart-daemon --no-wait');
    const [here] = await night.both(
      /^\/run\/etc\/cluster\.xml on n2 \(\w+\) differs from the active version /,
    );
    for (const one of here.steps.slice(0, 2)) await night.type(one, 'n1');
    await Promise.all([night.silent('n1', /differs from/), night.silent('n2', /differs from/)]);
  });

  test('a disk is full', async () => {
    const { night } = fixture;
    const log = `${night.lab.disk('n2')}/shop.log`;
    await night.shell('n2', `cat /dev/zero >${log} || true`);
    const reports = await night.both(/the disk that holds \S+ is full/);
    await night.shell('n1', 'picket freeze base && picket thaw base');
    for (const { steps } of reports) expect(await night.type(steps[0], 'n1')).toContain(log);
    await night.shell('n2', `rm ${log}`);
    await Promise.all([night.silent('n1', /is full/), night.silent('n2', /is full/)]);
  });

  test('a node was left in standby after some work', async () => {
    const { night } = fixture;
    await night.shell('n1', 'picket standby n2');
    const [, there] = await night.both(/^n2 was put in standby by \S+/);
    await night.type(there.steps[0], 'n2');
    await Promise.all([night.silent('n1', /in standby/), night.silent('n2', /in standby/)]);
  });

  test('an operator locked the cluster and forgot it', async () => {
    const { night } = fixture;
    await night.shell('n1', 'picket lock');
    const [, there] = await night.both(/^the cluster is locked by \S+/);
    await night.type(there.steps[0], 'n2');
    await night.well();
  });
}
