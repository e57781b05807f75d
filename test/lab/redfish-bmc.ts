/** The Redfish service of a lab BMC as a program: redfish-bmc.ts SETTINGS.json. It creates SETTINGS.json.ready when it listens. */
import { readFileSync, writeFileSync } from 'node:fs';
import type { Certificate } from '#test/fencing/support/management.ts';
import { type RedfishOptions, serveRedfish } from '#test/fencing/support/redfish/serve.ts';
import { scriptedChassis } from './small-bmc/chassis.ts';

export interface RedfishSettings extends Omit<RedfishOptions, 'mains'> {
  readonly tls: Certificate;
  /** The chassis script and its first arguments. */
  readonly script: readonly string[];
}

const file = process.argv[2] ?? '';
const { tls, script, ...options } = JSON.parse(readFileSync(file, 'utf8')) as RedfishSettings;
await serveRedfish(tls, { ...options, mains: scriptedChassis(script) });
writeFileSync(`${file}.ready`, '');
