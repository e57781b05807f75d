/** Expands the install scripts in packaging/package by inserting their shared functions and other values. */
import { readFileSync } from 'node:fs';
import { ROOT } from './tree.ts';

const DIRECTORY = `${ROOT}/packaging/package`;

/** Replaces each `#NAME#` with the value of NAME. An unknown name is an error. */
export function scriptOf(name: string, values: Readonly<Record<string, string>> = {}): string {
  const all: Readonly<Record<string, string>> = {
    FUNCTIONS: readFileSync(`${DIRECTORY}/functions.sh`, 'utf8').trimEnd(),
    FORMAT: ledgerFormat(),
    ...values,
  };
  return readFileSync(`${DIRECTORY}/${name}`, 'utf8').replaceAll(/#([A-Z]+)#/g, (_, key: string) => {
    const value = all[key];
    if (value === undefined) throw new Error(`packaging/package/${name}: unknown placeholder #${key}#`);
    return value;
  });
}

/** The ledger format that this version writes, which is also the newest format that it can read. */
function ledgerFormat(): string {
  const source = readFileSync(`${ROOT}/src/membership/ledger-store.ts`, 'utf8');
  const format = /^const FORMAT = (\d+);$/m.exec(source)?.[1];
  if (format === undefined) throw new Error('src/membership/ledger-store.ts has no FORMAT');
  return format;
}
