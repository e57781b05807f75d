/** Extracting the reason from the error output of systemctl. */
import { expect, it } from 'vitest';
import { systemctlReason } from '#src/agents/systemctl.ts';

const more = "See system logs and 'systemctl status db.service' for details.";
const cause = 'Failed to start db.service: Unit db.service has a bad unit file setting.';
const stale = "Warning: The unit file of db.service changed on disk. Run 'systemctl daemon-reload'.";

it.each([
  [`${cause}\n${more}\n`, cause],
  [`${stale}\n${cause}\n${more}\n`, cause],
  ['', 'no reason given'],
])('%j', (stderr, output) => {
  const outcome = { kind: 'exited', code: 1, stdout: '', stderr } as const;
  expect(systemctlReason(outcome, 1_000)).toBe(`systemctl: ${output} (exit code 1)`);
});
