/** The small BMC as a program, in place of ipmi_sim: main.ts SETTINGS.json */
import { readFileSync } from 'node:fs';
import { scriptedChassis } from './chassis.ts';
import { type SmallBmcOptions, serveSmallBmc } from './serve.ts';

export interface SmallBmcSettings extends Omit<SmallBmcOptions, 'chassis' | 'guid' | 'kg'> {
  /** The chassis script and its first arguments. */
  readonly script: readonly string[];
  /** In hexadecimal digits. */
  readonly guid: string;
}

const settings = JSON.parse(readFileSync(process.argv[2] ?? '', 'utf8')) as SmallBmcSettings;
await serveSmallBmc({
  ...settings,
  chassis: scriptedChassis(settings.script),
  guid: Buffer.from(settings.guid, 'hex'),
});
