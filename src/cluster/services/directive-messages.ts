/** Messages to operators about standby and reboots, one line each. Pure. */
import type { CommandResult } from '#src/api/types/commands.ts';
import { result } from '#src/cluster/base/result.ts';
import { firstOf } from '#src/conditions/words.ts';
import type { Left } from './drain.ts';

const SHOWN = 5;

export function begun(name: string, { moving, stays }: Left): CommandResult {
  const where =
    moving.length === 0 ? '' : `: ${firstOf(moving, SHOWN)} ${moving.length === 1 ? 'moves' : 'move'} away`;
  return result('SUCCESS', `${name} is in standby${where}${remaining(stays)}`);
}

export function emptied(name: string, { moving, stays }: Left): CommandResult {
  if (moving.length > 0) {
    const words = `${toMove(moving)}: see picket status`;
    return result('FAIL', `${name} is in standby${remaining(stays)}; ${words}`);
  }
  if (stays.length > 0) return result('FAIL', `${name} is in standby${remaining(stays)}`);
  return result('SUCCESS', `${name} is in standby and empty`);
}

export function remains({ moving, stays }: Left): string {
  const lines = stays.map(({ service, why }) => `${service} stays (${why})`);
  return [
    ...(lines.length === 0 ? [] : [firstOf(lines, SHOWN)]),
    ...(moving.length === 0 ? [] : [toMove(moving)]),
  ].join('; ');
}

function toMove(moving: readonly string[]): string {
  return `${firstOf(moving, SHOWN)} ${moving.length === 1 ? 'is' : 'are'} still to move`;
}

export function notRebooted(name: string, why: string): string {
  return `${name} is not rebooted: ${why}. To try again: picket reboot ${name} (--stop: stops what stays)`;
}

function remaining(stays: Left['stays']): string {
  const words = remains({ moving: [], stays });
  return words === '' ? '' : `; ${words}`;
}

export function viewChanged(): CommandResult {
  return result('AGAIN', 'the view changed before that was stored; see picket status');
}
