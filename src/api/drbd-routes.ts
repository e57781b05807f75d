/** Routes for DRBD's handlers. */
import type { CommandResult, DrbdFencePeerCommand, DrbdFencePeerResult } from '#src/api/types/commands.ts';
import { countField, flagField, onlyFields, textField } from './body.ts';
import { ProblemError, problem } from './problem.ts';
import type { Call, Route } from './route.ts';

export const DRBD_ROUTES: readonly Route[] = [
  { method: 'POST', path: '/v1/drbd/{resource}/fence-peer', answer: fencePeer },
  { method: 'POST', path: '/v1/drbd/{resource}/synced', answer: synced },
  { method: 'POST', path: '/v1/drbd/{resource}/use-data', answer: useData },
];

/** Longest patience in s: no handler of DRBD should be held for longer. */
const MOST_PATIENCE = 600;

async function fencePeer({ control, path, body }: Call): Promise<DrbdFencePeerResult> {
  onlyFields(body, ['peers', 'address', 'peerId', 'patience']);
  const patience = countField(body, 'patience', MOST_PATIENCE);
  if (patience === undefined)
    throw new ProblemError(problem(400, 'patience is missing: for how many seconds the handler waits'));
  const peerId = countField(body, 'peerId', 255);
  const command: DrbdFencePeerCommand = {
    resource: path['resource'] ?? '',
    names: (textField(body, 'peers') ?? '').split(' ').filter((name) => name !== ''),
    address: textField(body, 'address') ?? '',
    ...(peerId === undefined ? {} : { peerId }),
    patience: patience * 1_000,
  };
  return await control.drbd.fencePeer(command);
}

async function useData({ control, path, body }: Call): Promise<CommandResult> {
  onlyFields(body, ['node', 'who', 'dryRun']);
  const node = textField(body, 'node');
  if (node === undefined)
    throw new ProblemError(problem(400, 'node is missing: the one whose copy of the data counts'));
  const dryRun = flagField(body, 'dryRun');
  return await control.drbd.useData({
    resource: path['resource'] ?? '',
    node,
    who: textField(body, 'who') ?? '',
    ...(dryRun === true && { dryRun }),
  });
}

function synced({ control, path, body }: Call): object {
  onlyFields(body, ['handler']);
  control.drbd.synced({ resource: path['resource'] ?? '', handler: textField(body, 'handler') ?? '' });
  return {};
}
