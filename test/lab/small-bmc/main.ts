/** The small BMC as a program, in place of ipmi_sim: main.ts SETTINGS.json */
import { readFileSync } from 'node:fs';
import { SERVER, sensorRecord } from '#test/fencing/support/sdr.ts';
import { scriptedChassis } from './chassis.ts';
import { type SmallBmcOptions, serveSmallBmc } from './serve.ts';

export interface SmallBmcSettings extends Omit<SmallBmcOptions, 'chassis' | 'guid' | 'kg'> {
  /** The chassis script and its first arguments. */
  readonly script: readonly string[];
  /** In hexadecimal digits. */
  readonly guid: string;
  readonly fans?: number;
}

const settings = JSON.parse(readFileSync(process.argv[2] ?? '', 'utf8')) as SmallBmcSettings;
const records = Array.from({ length: settings.fans ?? 0 }, (_, number) =>
  sensorRecord({ ...SERVER.fan, name: `Fan${number}`, number }),
);
await serveSmallBmc({
  ...settings,
  ...(records.length > 0 && { sensors: { records, states: new Map() } }),
  chassis: scriptedChassis(settings.script),
  guid: Buffer.from(settings.guid, 'hex'),
  onLogin: () => console.log('login'),
});
