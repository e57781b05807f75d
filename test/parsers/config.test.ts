/** cluster.xml, and the Heartbeat files that are imported into it. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseXml } from '#src/config/xml/parse.ts';
import { HA_CF, runImport } from '#test/config/import/samples.ts';
import { load, SAMPLE } from '#test/config/sample.ts';
import { damaged, forAll } from './damaged.ts';

test('a damaged cluster.xml is still valid, or has errors at positions inside the file', async () => {
  await forAll(damaged(SAMPLE), (text) => {
    const { config, problems } = load(text);
    const lines = text.split('\n').length;
    expect(problems.filter(({ line, column }) => !(line >= 1 && line <= lines && column >= 1))).toEqual([]);
    expect(config === undefined).toBe(problems.some(({ severity }) => severity === 'error'));
  });
  await forAll(fc.nat({ max: SAMPLE.trimEnd().length - 1 }), (end) =>
    expect(load(SAMPLE.slice(0, end)).config).toBeUndefined(),
  );
});

const HARESOURCES = `alpha 10.20.0.5/24/eth0 drbddisk::r0 Filesystem::/dev/drbd0::/srv::ext3 httpd
beta IPaddr2::10.20.0.6 LVM::vg0 MailTo::root::subject \\
  portblock::tcp::80::block
`;

test('damaged Heartbeat files are rejected, or produce XML that can be checked', async () => {
  await forAll(fc.tuple(damaged(HA_CF), damaged(HARESOURCES)), ([haCf, haresources]) => {
    const result = runImport(haCf, haresources);
    expect(result.xml === undefined).toBe(result.problems.length > 0);
    if (result.xml !== undefined) expect(parseXml(result.xml, 'cluster.xml').problems).toEqual([]);
  });
});
