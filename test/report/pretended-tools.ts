/** Stubs for the programs that a report runs. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { TOOLS } from '#src/admin/report/tools.ts';

/** Writes the stubs to `directory`, each with the given shell script, and returns a PATH that finds them first. */
export function pretendedTools(directory: string, script: string): string {
  mkdirSync(directory);
  const programs = TOOLS.flatMap(({ commands }) => commands.map(([program]) => program));
  for (const program of new Set([...programs, 'journalctl', 'udevadm', 'ethtool']))
    writeFileSync(`${directory}/${program}`, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return `${directory}:${process.env['PATH']}`;
}
