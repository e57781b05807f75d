/**
 * Identifies processes through /proc, because a PID alone may have been reused. Reading /proc/PID/stat waits while that
 * process is in exec, which can hang on storage, so it is read only for processes that Picket has started.
 */

import { readdirSync, readFileSync } from 'node:fs';
import { backoff } from '#src/base/backoff.ts';
import type { Millis, ProcessId } from '#src/base/ports.ts';

interface ProcessLine {
  /** State as one letter: R running, S sleeping, Z zombie, X dead ... */
  readonly state: string;
  readonly group: number;
  readonly startTicks: number;
}

/** Parses /proc/PID/stat (see proc(5)). Returns undefined if the process does not exist. */
export function readProcess(pid: number): ProcessLine | undefined {
  let text: string;
  try {
    text = readFileSync(`/proc/${pid}/stat`, 'latin1');
  } catch {
    return undefined; // The process exited before or during the read.
  }
  // Field 2, the name, may contain spaces and parentheses, so count from the last parenthesis, where field 3 begins.
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  return { state: fields[0] ?? 'X', group: Number(fields[2]), startTicks: Number(fields[19]) };
}

function lives(line: ProcessLine): boolean {
  return line.state !== 'Z' && line.state !== 'X';
}

/** Whether exactly this process runs: not a zombie, not a later one with the same pid. */
export function processAlive(process: ProcessId): boolean {
  const line = readProcess(process.pid);
  return line !== undefined && line.startTicks === process.startTicks && lives(line);
}

/**
 * Whether any member of the group led by `leader` is running. The kernel reuses a PID only when no group has that ID,
 * so a later process with the leader's PID proves that the group is gone.
 */
export function groupAlive(leader: ProcessId): boolean {
  const line = readProcess(leader.pid);
  if (line !== undefined && line.startTicks !== leader.startTicks) return false;
  if (line !== undefined && lives(line)) return true;
  if (!groupExists(leader.pid)) return false;
  return pids().some((pid) => {
    const member = mayBeInGroup(pid, leader.pid) ? readProcess(pid) : undefined;
    return member !== undefined && member.group === leader.pid && lives(member);
  });
}

/** Waits for all members of the group to exit. Returns false after the timeout or a cancellation. */
export async function groupGone(group: ProcessId, within: Millis, cancel?: AbortSignal): Promise<boolean> {
  const deadline = performance.now() + within;
  for (let attempt = 0; groupAlive(group); attempt++) {
    if (performance.now() >= deadline || cancel?.aborted === true) return false;
    await new Promise((wake) => setTimeout(wake, backoff(5, 100, attempt)));
  }
  return true;
}

/** /proc/PID/status does not wait for exec. */
function mayBeInGroup(pid: number, group: number): boolean {
  try {
    const found = /^NSpgid:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))?.[1];
    return found === undefined || Number(found) === group;
  } catch {
    return false; // The process has exited.
  }
}

/** Signals every member of the group. Returns false if none is running or none can be signaled. */
export function signalGroup(leader: ProcessId, signal: 'SIGTERM' | 'SIGKILL'): boolean {
  if (!groupAlive(leader)) return false;
  try {
    return process.kill(-leader.pid, signal);
  } catch {
    return false; // The group exited after the check.
  }
}

/** Whether the group exists, even if it contains only zombies. */
function groupExists(group: number): boolean {
  try {
    return process.kill(-group, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

/** The PIDs of all visible processes. */
export function pids(): readonly number[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(Number);
}
