/**
 * `picket-drbd-unfence-peer`: DRBD's handler after a resync (unfence-peer, after-resync-target). There is nothing to
 * undo after a fence, so it only notifies the daemon to keep the log and the status accurate. The script in bin/ runs it
 * in the background.
 */
import { createControlClient } from '#src/api/client.ts';
import { drbdCall } from './drbd/environment.ts';
import { explain } from './shared/run.ts';
import { socketPath } from './shared/socket-path.ts';
import { printError } from './shared/terminal.ts';

const call = drbdCall(process.env);
const [handler = 'unfence-peer'] = process.argv.slice(2);
try {
  if (call !== undefined)
    await createControlClient(socketPath()).drbd.synced({ resource: call.resource, handler });
} catch (error) {
  printError(
    `picket-drbd-unfence-peer: cannot notify picketd that ${call?.resource} is synced: ${explain(error)}`,
  );
}
