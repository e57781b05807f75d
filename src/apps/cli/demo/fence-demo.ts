/**
 * A fence agent for demo nodes (see power.ts) that implements the standard fence-agents protocol. It reads one
 * `key=value` per line from standard input: `action`, `port` (the node) and `directory` (the parent of the nodes'
 * directories). The exit code is 0 for success or on, 2 for off, and 1 for a failure.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { errorMessage, type Host, type Random } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { createRandom } from '#src/host/random.ts';
import { cutPower, processesOf } from './power.ts';

const METADATA = `<?xml version="1.0" ?>
<resource-agent name="fence_demo" shortdesc="Power switch for nodes that are processes on this machine">
<longdesc>Kills every process of a Picket demo node.</longdesc>
<parameters>
<parameter name="action" required="1"><content type="string" default="reboot"/><shortdesc>Fencing action</shortdesc></parameter>
<parameter name="port" required="1"><content type="string"/><shortdesc>Name of the node</shortdesc></parameter>
<parameter name="directory" required="1"><content type="string"/><shortdesc>Directory with one subdirectory per node</shortdesc></parameter>
</parameters>
<actions>
<action name="on"/><action name="off"/><action name="reboot"/><action name="status"/><action name="monitor"/>
<action name="list"/><action name="metadata"/><action name="validate-all"/>
</actions>
</resource-agent>
`;

/** The content of the power file differs each time, so that the demo can detect every power-on. */
const powerOn = (random: Random): string => `on ${Buffer.from(random.bytes(8)).toString('hex')}\n`;

export type Parameters = ReadonlyMap<string, string>;

/** Reads `key=value` lines; blank lines and comments are skipped, as the fence-agents library does. */
export function parseParameters(text: string): Parameters {
  const lines = text.split('\n').map((line) => line.trim());
  const pairs = lines.filter((line) => line !== '' && !line.startsWith('#') && line.includes('='));
  return new Map(pairs.map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)]));
}

function needed(parameters: Parameters, name: string): string {
  const value = parameters.get(name);
  if (value === undefined || value === '') throw new Error(`parameter ${name} is missing`);
  return value;
}

/** Executes the action and returns the exit code. */
export async function act(
  parameters: Parameters,
  { clock, random }: Pick<Host, 'clock' | 'random'>,
  output: (line: string) => void,
): Promise<number> {
  const action = parameters.get('action') ?? parameters.get('option') ?? 'reboot';
  if (action === 'metadata') {
    output(METADATA);
    return 0;
  }
  const node = needed(parameters, 'port');
  const directory = join(needed(parameters, 'directory'), node);
  const power = join(directory, 'power');
  switch (action) {
    case 'status':
    case 'monitor': {
      const on = readFileSync(power, 'utf8').startsWith('on') || processesOf(directory).length > 0;
      output(`Status: ${on ? 'ON' : 'OFF'}`);
      return on ? 0 : 2;
    }
    case 'off':
    case 'reboot':
      await cutPower(directory, clock);
      writeFileSync(power, 'off\n'); // This is the proof of the fence, so it must not be written earlier.
      if (action === 'reboot') writeFileSync(power, powerOn(random));
      output(`Success: ${action === 'off' ? 'Powered OFF' : 'Rebooted'}`);
      return 0;
    case 'on':
      writeFileSync(power, powerOn(random));
      output('Success: Powered ON');
      return 0;
    case 'list':
    case 'validate-all':
      output(`${node},`);
      return 0;
    default:
      throw new Error(`unknown action ${action}`);
  }
}

async function main(): Promise<number> {
  const option = /^(?:-o|--action=)?(\w[\w-]*)$/.exec(process.argv.slice(2).join('').trim())?.[1];
  const parameters = parseParameters(option === undefined ? readFileSync(0, 'utf8') : `action=${option}`);
  try {
    return await act(parameters, { clock: createClock(), random: createRandom() }, (line) =>
      process.stdout.write(`${line}\n`),
    );
  } catch (error) {
    process.stderr.write(`Failed: ${errorMessage(error)}\n`);
    return 1;
  }
}

if (import.meta.main) process.exitCode = await main();
