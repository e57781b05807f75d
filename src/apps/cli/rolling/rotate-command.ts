/** `picket key rotate`. The daemons replace the key on the nodes, and this command replaces it on the witness. */

import { withShells } from '#src/admin/setup/hosts.ts';
import type { ControlClient } from '#src/api/client.ts';
import { listed } from '#src/conditions/format.ts';
import { confirmChange } from '../setup/change.ts';
import { createSetupPorts, type SetupPorts } from '../setup/ports.ts';
import type { ChangeOptions } from '../shared/subcommand.ts';
import { print } from '../shared/terminal.ts';
import { withOperation } from './operation.ts';
import { reportResult, runSteps } from './steps.ts';
import { updateWitness } from './witness-key.ts';

export async function rotateCommand(
  client: ControlClient,
  options: ChangeOptions,
  ports: Pick<SetupPorts, 'asker' | 'open'> = createSetupPorts(options.json !== true),
): Promise<number> {
  const planned = await runSteps(client, options, () => client.rolling.rotateKey({ dryRun: true }));
  const { plan } = planned;
  if (plan === undefined) return reportResult(planned, options);
  const { nodes, file, resumes, witness } = plan;
  const output = options.json === true ? (): void => {} : print;
  output(
    resumes
      ? 'An unfinished rotation will be completed. If the key file may have leaked since it began, rotate again afterward.'
      : `A new key will replace all keys in ${file} on ${listed(nodes)}. Services keep running.`,
  );
  if (witness !== undefined) output(`The witness (${witness}) will be updated and restarted over SSH.`);
  if (options.dryRun === true) return reportResult(planned, options, plan);
  await confirmChange(options, ports.asker);

  let isWitnessUpdated = false;
  const result = await withOperation(
    client,
    { kind: 'key-rotate', command: 'key rotate' },
    options,
    ({ fields }) =>
      runSteps(client, options, async (started) => {
        const step = await client.rolling.rotateKey({ ...fields, started: started || resumes });
        if (step.needsWitness !== true || witness === undefined || isWitnessUpdated) return step;
        isWitnessUpdated = true;
        const { cluster } = await client.status();
        return withShells(ports, ({ open }) => updateWitness(open(witness), witness, { cluster, file }));
      }),
  );
  return reportResult(result, options, plan);
}
