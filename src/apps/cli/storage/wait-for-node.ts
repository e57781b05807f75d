/** The wait of `picket node rebuild --pending`. */
import type { ControlClient } from '#src/api/client.ts';
import { isControlError } from '#src/api/client-error.ts';
import { type Clock, type Millis, pause } from '#src/base/ports.ts';
import { findNode } from '#src/config/node-names.ts';
import { createClock } from '#src/host/clock.ts';
import { CliError } from '../shared/run.ts';
import { printError } from '../shared/terminal.ts';

const POLL_MS: Millis = 5_000;

/** Resolves when all nodes are members, outside maintenance mode and any other long operation. */
export async function waitForNode(
  client: Pick<ControlClient, 'status'>,
  name: string,
  clock: Clock = createClock(),
  report: (line: string) => void = printError,
): Promise<void> {
  async function obstacle(): Promise<string | undefined> {
    const { nodes, maintenance, operations = [] } = await client.status();
    if (findNode(nodes, name) === undefined)
      throw new CliError(`there is no node ${name}; see picket status`, 2);
    const offline = nodes.find(({ standing }) => standing !== 'member');
    if (offline !== undefined) return `${offline.name} to rejoin`;
    if (maintenance !== undefined) return 'the end of maintenance mode';
    return operations.length > 0 ? 'another operation to finish' : undefined;
  }

  for (let shown: string | undefined; ; await pause(clock, POLL_MS)) {
    const found = await obstacle().catch((error: unknown) => {
      if (isControlError(error, 'no-daemon', 'gone')) return 'picketd';
      throw error;
    });
    if (found === undefined) return;
    if (found !== shown) report(`Waiting for ${found}`);
    shown = found;
  }
}
