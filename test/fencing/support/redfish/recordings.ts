/** The recorded responses of real BMCs. Each is a directory with an index.json for every URI. */
import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { publicFile, type Repository } from '#test/runner/public-files.ts';
import { type Resource, SERVICE_ROOT, type Tree } from './trees.ts';

const libredfish = (name: string): readonly [Repository, string] => [
  'NVIDIA/libredfish',
  `tests/mockups/${name}/redfish/v1`,
];

const SOURCES: Readonly<Record<string, readonly [Repository, string]>> = {
  'dell-idrac9': libredfish('dell'),
  'hpe-gen12': ['HewlettPackard/ilo-redfish-emulator', 'mockups/DL380a_Gen12'],
  'hpe-ilo5': libredfish('hpe'),
  'lenovo-xcc': libredfish('lenovo'),
  'openbmc-two-systems': libredfish('nvidia_gb200'),
  supermicro: libredfish('supermicro'),
};

/** The server implements sessions itself, and the other services are not used. */
const USED = [
  'index.json',
  'Systems/{,*/,*/ResetActionInfo/}index.json',
  'Chassis/*/{,Power/,Thermal/}index.json',
];

function readTree(cwd: string): Tree {
  return Object.fromEntries(
    globSync(USED, { cwd }).map((file) => [
      join(SERVICE_ROOT, dirname(file) === '.' ? '' : dirname(file)),
      JSON.parse(readFileSync(join(cwd, file), 'utf8')) as Resource,
    ]),
  );
}

export const RECORDINGS: readonly { readonly name: string; readonly read: () => Tree }[] = Object.entries(
  SOURCES,
).map(([name, source]) => ({ name, read: () => readTree(publicFile(...source)) }));
