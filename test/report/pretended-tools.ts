/** Programs that take the place of those that a report asks. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { TOOLS } from '#src/apps/report/tools.ts';

/** Writes them into that folder, each with this shell script, and returns the PATH that begins with them. */
export function pretendedTools(folder: string, script: string): string {
  mkdirSync(folder);
  const programs = TOOLS.flatMap(({ commands }) => commands.map(([program]) => program));
  for (const program of new Set([...programs, 'journalctl']))
    writeFileSync(`${folder}/${program}`, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return `${folder}:${process.env['PATH']}`;
}
