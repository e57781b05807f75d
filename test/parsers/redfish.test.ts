/** A damaged Redfish response never causes an exception, reads as off, or leads to another host. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseJson } from '#src/base/json.ts';
import { resolveLink } from '#src/fencing/drivers/redfish/http.ts';
import {
  isPowered,
  label,
  links,
  messageNames,
  powerFaults,
  resetTarget,
  thermalFaults,
} from '#src/fencing/drivers/redfish/resources.ts';
import { readSettings } from '#src/fencing/drivers/redfish/settings.ts';
import { smallTree } from '#test/fencing/support/redfish/trees.ts';
import { damaged, forAll } from './damaged.ts';

const ERROR = {
  error: { code: 'Base.1.0.Error', '@Message.ExtendedInfo': [{ MessageId: 'Base.1.0.Denied' }] },
};
const BODIES = [...Object.values(smallTree({ sensors: 'failed-supply' })), ERROR].map((one) =>
  JSON.stringify(one),
);

test('a damaged resource of a running system is not off, and yields only plain text', async () => {
  await forAll(
    fc.oneof(
      damaged(...BODIES).map((text) => parseJson(text)),
      fc.jsonValue(),
    ),
    (body) => {
      expect(isPowered(body)).not.toBe(false);
      const faults = [...powerFaults(body), ...thermalFaults(body)];
      const shown = [label(body, 'SerialNumber'), ...messageNames(body), ...faults.map(({ name }) => name)];
      expect(shown.join(' ')).not.toMatch(/[\p{Cc}\u202e]/u);
      for (const one of [...links(body, 'Members'), resetTarget(body) ?? ''])
        expect(one).toBeTypeOf('string');
    },
  );
});

test('a link resolves only to a printable path on the same server', async () => {
  const settings = readSettings({ ip: '192.0.2.1' });
  if (settings.kind === 'unfit') throw new Error(settings.reason);
  const channel = { settings, learned: {} };
  await forAll(
    damaged('/redfish/v1/Systems/1', 'https://192.0.2.1:443/redfish/v1', '//192.0.2.2/redfish'),
    (link) => {
      const path = resolveLink(channel, link);
      if (path === undefined) return;
      expect(path).toMatch(/^\/[!-~]*$/);
      expect(new URL(link, 'https://192.0.2.1').origin).toBe('https://192.0.2.1');
    },
  );
});

test('power supplies with the same name are numbered, and an empty bay is ignored', () => {
  const supply = (State: string, Health: string) => ({
    Name: 'PS',
    LineInputVoltage: 0,
    Status: { State, Health },
  });
  const PowerSupplies = [supply('Absent', 'Warning'), supply('UnavailableOffline', 'Critical')];
  expect(powerFaults({ PowerSupplies })).toEqual([
    { kind: 'power', name: 'PS 2', problem: 'lost input power' },
  ]);
});
