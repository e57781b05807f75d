/**
 * `picket-drbd-fence-peer`: DRBD's fence-peer handler. If picketd allows DRBD to continue, it prints `fenced` or
 * `outdated` and exits with 0. Otherwise it exits with 1. The wrapper in bin/ converts that to DRBD's exit codes. This program
 * does not use them directly, because Node.js itself can exit with 4, 5 or 7 when it crashes, and DRBD would act on that.
 */
import { type ControlClient, createControlClient } from '#src/api/client.ts';
import { isControlError } from '#src/api/client-error.ts';
import type { DrbdFencePeerCommand } from '#src/api/types/commands.ts';
import { pause } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { createClock } from '#src/host/clock.ts';
import { createFiles } from '#src/host/files.ts';
import { drbdCall } from './drbd/environment.ts';
import { CliError, run } from './shared/run.ts';
import { socketPath } from './shared/socket-path.ts';
import { print, printError } from './shared/terminal.ts';

const NAME = 'picket-drbd-fence-peer';
/** The default timeout in seconds, which is longer than a fence but shorter than the timeout of a promotion. */
const DEFAULT_TIMEOUT_S = 60;
const MAX_TIMEOUT_S = 600;
/** The time in ms that a daemon restart may take. */
const AWAY_FOR = 10_000;
const TRY_AGAIN_AFTER = 250;

const clock = createClock();

await run(NAME, async () => {
  const timeout = timeoutOf(process.argv.slice(2)) * 1_000;
  const call = drbdCall(process.env);
  if (call === undefined)
    throw new CliError('DRBD_RESOURCE is not set. This handler must be called by DRBD (see docs/drbd.md)', 1);
  const path = socketPath();
  const client = createControlClient(path);
  const answer = await ask(client, { ...call, patience: timeout }).catch(async (error: unknown) => {
    await saveRequest(path, call);
    throw error;
  });
  const text = `${call.resource}: ${oneLine(answer.message)}`;
  if (answer.outcome !== 'fenced' && answer.outcome !== 'outdated') {
    printError(`${NAME}: ${answer.outcome === 'frozen' ? `not fenced, ${text}` : text}`);
    return 1;
  }
  printError(`${NAME}: ${text}`);
  print(answer.outcome);
  return 0;
});

function timeoutOf(args: readonly string[]): number {
  const [option, value = '', ...rest] = args;
  if (option === undefined) return DEFAULT_TIMEOUT_S;
  const isUsable = option === '--timeout' && /^\d{1,3}$/.test(value) && rest.length === 0;
  if (!isUsable || Number(value) < 1 || Number(value) > MAX_TIMEOUT_S)
    throw new CliError(
      `usage: ${NAME} [--timeout SECONDS] (1 to ${MAX_TIMEOUT_S}, default ${DEFAULT_TIMEOUT_S})`,
      1,
    );
  return Number(value);
}

/** Sends the request, and retries until the timeout if the daemon is unavailable, because it may be restarting. */
async function ask(
  client: ControlClient,
  call: DrbdFencePeerCommand,
): ReturnType<ControlClient['drbd']['fencePeer']> {
  const end = clock.now() + call.patience;
  let awaySince: number | undefined;
  for (;;) {
    const asked = clock.now();
    try {
      return await client.drbd.fencePeer({ ...call, patience: Math.max(1_000, end - asked) });
    } catch (error) {
      const now = clock.now();
      if (awaySince === undefined || now - asked > AWAY_FOR) awaySince = now;
      if (!isControlError(error, 'gone', 'no-daemon') || now >= end || now - awaySince >= AWAY_FOR)
        throw error;
      await pause(clock, TRY_AGAIN_AFTER);
    }
  }
}

/** Saves the request for the next daemon. Otherwise nothing would resume the suspended I/O. */
async function saveRequest(path: string, call: object): Promise<void> {
  const directory = path.replace(/\/[^/]*$/, '');
  const files = createFiles();
  const name = encodeURIComponent(JSON.stringify(call)).slice(0, 100);
  try {
    await files.makeDirectory(directory, 0o755);
    const data = new TextEncoder().encode(JSON.stringify(call));
    await files.writeDurably(`${directory}/drbd-call-${name}.json`, data, 0o600);
  } catch (error) {
    printError(`${NAME}: cannot save the request for the next daemon: ${String(error)}`);
  }
}
