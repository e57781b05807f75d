/** `picket probe-device`, which `picket init` runs on a peer because some BMCs are unreachable from their own host. */
import { answerProbe } from '#src/admin/setup/probe.ts';
import { createFiles } from '#src/host/files.ts';
import { CliError } from '../shared/run.ts';
import { print } from '../shared/terminal.ts';
import { createProbe } from './ports.ts';

export async function probeDeviceCommand(): Promise<number> {
  const request = process.stdin.isTTY ? undefined : await createFiles().read('/dev/stdin');
  const answer = request && (await answerProbe(createProbe(), new TextDecoder().decode(request)));
  if (answer === undefined)
    throw new CliError(
      'this command is internal to picket init. To test a device, run: picket fence NODE --test',
      2,
    );
  print(answer);
  return 0;
}
