/** The scenarios of storage-drbd.test.ts, with each storage command killed at every step and then repeated. */
import { expect } from 'vitest';
import { asOperator } from './bare-hosts.ts';
import type { VmLab } from './lab.ts';
import { defineStorageScenarios } from './storage-scenarios.ts';

/** Repeats the command until it succeeds, and kills it whenever it begins a step for the first time. */
async function killedAtEachStep(lab: VmLab, command: string): Promise<void> {
  const attempt = `exec 3< <(exec ${command} 2>&1); pid=$!
    while read -r line <&3; do
      step=\${line#\\[*] }
      if [ "$step" = "$line" ] || grep -qsxF "$step" /run/steps; then echo "$line"; continue; fi
      kill -KILL $pid; echo "$step" >>/run/steps; echo KILLED; exit
    done
    wait $pid; rm -f /run/steps`;
  let kills = 0;
  while ((await asOperator(lab, attempt)).includes('KILLED')) kills++;
  expect(kills).toBeGreaterThan(2);
}

defineStorageScenarios('drbd', killedAtEachStep);
