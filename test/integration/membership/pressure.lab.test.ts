/**
 * Slow is not dead: with the default timings, two hosts under CPU, memory and disk pressure neither fence each other nor
 * restart anything. PICKET_PRESSURE_SECONDS sets the duration, which is 15 minutes by default.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { createControlClient } from '#src/api/client.ts';
import { followEvents } from '#test/lab/control.ts';
import { brokenCounts } from '#test/lab/guest-hosts.ts';
import { type Guest, installLibvirt, libvirtMissing } from '#test/lab/libvirt.ts';
import { installLibvirtUnits, obtainLibvirtUnits } from '#test/lab/libvirt-units.ts';
import { failoverDomain, SOCKET } from '#test/lab/picket.ts';
import { applyPressure, chargePicketToHosts, confineHosts, pressureMissing } from '#test/lab/pressure.ts';
import { createSystemdHosts, startPicket, systemdMissing } from '#test/lab/systemd-hosts.ts';

const missing = (await systemdMissing()) ?? (await libvirtMissing()) ?? pressureMissing();
const DURATION_MS = Number(process.env['PICKET_PRESSURE_SECONDS'] ?? 900) * 1_000;
const SETUP_MS = 10 * 60_000;
const COMMAND_INTERVAL_MS = 5_000;
const HARM =
  /^(fence\.started|peer\.dead|node\.lost|resource\.failed|service\.(recovering|stopped|started))$/;

const RM = `<rm>
  <failoverdomains>${failoverDomain('n1', ['n1', 'n2'])}${failoverDomain('n2', ['n2', 'n1'])}</failoverdomains>
  <vm name="guest-n1" domain="n1" migrate_transport="tcp"/>
  <vm name="guest-n2" domain="n2" migrate_transport="tcp"/>
  <service name="db" domain="n1"><systemd name="db"/></service>
  <service name="spare"><process name="spare" command="exec sleep infinity"/></service>
</rm>`;

test.skipIf(missing)(
  'hosts under CPU, memory and disk pressure are not fenced, and their guests and services keep running',
  { timeout: DURATION_MS + SETUP_MS },
  async () => {
    const guests = new Map<string, Guest>();
    const hosts = await createSystemdHosts(async (lab) => {
      await confineHosts(lab);
      const libvirt = await installLibvirt(lab);
      for (const node of lab.nodes) guests.set(node, await libvirt.addGuest(`guest-${node}`));
    });
    const { lab } = hosts;
    onTestFinished(async ({ task }) => {
      if (task.result?.state === 'fail') console.error(await hosts.lastOutput());
      await lab.destroy();
    }, SETUP_MS);
    await installLibvirtUnits(hosts, await obtainLibvirtUnits());
    for (const [node, guest] of guests) {
      await guest.define(node);
      await hosts.write(node, '/etc/systemd/system/db.service', '[Service]\nExecStart=/bin/sleep infinity\n');
      await hosts.shell(node, 'systemctl daemon-reload');
    }
    await chargePicketToHosts(hosts);
    await startPicket(hosts, { name: 'pressure', timing: {}, fenceDaemon: '', rm: RM });
    const before = await hosts.statusWhen('n1', 'all services started', ({ services }) =>
      services.every(({ state }) => state === 'started'),
    );
    for (const guest of guests.values()) await guest.ticks();
    const invocations = (): Promise<unknown> =>
      Promise.all(
        lab.nodes.map((node) =>
          hosts.shell(node, 'systemctl show --property=InvocationID picket db', { timeout: 120_000 }),
        ),
      );
    const started = await invocations();
    const streams = await Promise.all(
      lab.nodes.map(async (node) => followEvents(await lab.inside(node, SOCKET))),
    );
    onTestFinished(() => {
      for (const stream of streams) stream.close();
    });

    const began = Date.now();
    const events = (names: RegExp): readonly string[] =>
      streams
        .flatMap(({ seen }) => seen.filter(({ at, name }) => at >= began && names.test(name)))
        .map(({ at, name, message }) => `${at - began} ms: ${name}: ${message}`);
    const meters = await Promise.all(lab.nodes.map((node) => applyPressure(hosts, node)));
    // An idle cluster does not write its ledger, so each round changes a record.
    const client = createControlClient(await lab.inside('n2', SOCKET));
    let slowest = 0;
    for (let round = 0; Date.now() < began + DURATION_MS && events(HARM).length === 0; round += 1) {
      await sleep(COMMAND_INTERVAL_MS);
      const asked = Date.now();
      const result = await client.service({
        verb: round % 2 === 0 ? 'freeze' : 'thaw',
        service: 'service:spare',
      });
      expect.soft(result).toMatchObject({ code: 'SUCCESS' });
      slowest = Math.max(slowest, Date.now() - asked);
    }

    const pressures = await Promise.all(meters.map((measure) => measure()));
    const late = events(/^peer\.late$/);
    console.log(`figure: ${JSON.stringify({ pressures, slowestCommandMs: slowest, late })}`);
    expect(events(HARM)).toEqual([]);
    for (const { cpuWait, reclaims, diskUse } of pressures) {
      expect.soft(cpuWait).toBeGreaterThan(0.8);
      expect.soft(reclaims).toBeGreaterThan(DURATION_MS / 100);
      expect.soft(diskUse).toBeGreaterThan(0.7);
    }
    for (const node of lab.nodes) {
      expect(await lab.orders(node)).toEqual([]);
      const { view, fences, services } = await hosts.statusWhen(node, 'a response', () => true);
      expect({ epoch: view?.epoch, fences }).toEqual({ epoch: before.view?.epoch, fences: [] });
      expect(services).toMatchObject(
        before.services.map(({ id, owner }) => ({ id, owner, state: 'started', restarts: 0 })),
      );
    }
    expect(await invocations()).toEqual(started);
    for (const guest of guests.values()) {
      await guest.ticks(120_000);
      const lines = await guest.console();
      expect(brokenCounts(guest.name, lines)).toEqual([]);
      expect(lines.map(({ word }) => word).filter((word) => word !== 'TICK')).toEqual(['UP']);
    }
    expect(events(HARM)).toEqual([]);
  },
);
