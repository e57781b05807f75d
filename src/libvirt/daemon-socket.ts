/**
 * Calls the local libvirt daemon directly. A call costs 1 ms of CPU time instead of 70 ms for virsh, which matters when
 * a host takes over thirty guests. Concurrent calls never share a connection, so a hung guest does not block calls for
 * another.
 */
import {
  type Clock,
  type CommandOutcome,
  type Commands,
  errorMessage,
  type Millis,
} from '#src/base/ports.ts';
import { QEMU_URI, XEN_URI } from './host-uri.ts';
import { keepIdle, takeIdle } from './idle-connections.ts';
import type { Reading } from './readings.ts';
import { REFUSAL } from './refusal.ts';
import { type Request, requestFor } from './requests.ts';
import { openRpc, type Rpc, RpcRefused } from './rpc.ts';
import { createXdrReader, text } from './xdr.ts';

export interface DaemonPorts {
  readonly clock: Pick<Clock, 'after'>;
  readonly commands: Pick<Commands, 'dial'>;
}

const MONOLITHIC_SOCKET = '/run/libvirt/libvirt-sock';
/** Sockets by URI: the modular daemon first, then the monolithic one. */
export const SOCKETS: Readonly<Record<string, readonly string[]>> = {
  [QEMU_URI]: ['/run/libvirt/virtqemud-sock', MONOLITHIC_SOCKET],
  [XEN_URI]: ['/run/libvirt/virtxend-sock', MONOLITHIC_SOCKET],
};
const LOOKUP_BY_NAME = 23;
const SILENT = { stdout: '', stderr: '' } as const;

/** The equivalent virsh outcome, plus the parsed values (`reading`) and libvirt's error code (`refusal`). */
export type DaemonOutcome = CommandOutcome & { readonly reading?: Reading; readonly refusal?: number };

/**
 * Performs the equivalent of running virsh with these arguments and `input` on standard input. Returns undefined if
 * the caller must fall back to virsh, in which case the request has not been sent. Never rejects.
 */
export async function askDaemon(
  { clock, commands }: DaemonPorts,
  uri: string,
  args: readonly string[],
  timeout: Millis,
  cancel?: AbortSignal,
  input?: string,
): Promise<DaemonOutcome | undefined> {
  const sockets = SOCKETS[uri] ?? [];
  const request = sockets.length > 0 ? requestFor(args, input) : undefined;
  if (request === undefined || cancel?.aborted === true) return undefined;
  let rpc: Rpc | undefined;
  let sent = false;
  let over = false;
  let succeeded = false;

  async function connect(): Promise<Rpc | undefined> {
    for (const path of sockets) {
      if (over) break;
      rpc = openRpc(commands.dial, clock, path);
      if (await rpc.greet(uri)) return rpc;
      rpc.close();
    }
    return undefined;
  }

  async function ask(it: Request): Promise<DaemonOutcome | undefined> {
    // libvirt may have closed an idle connection. The lookup of a guest detects that before the request is sent.
    rpc = it.guest === undefined ? undefined : takeIdle(commands.dial, uri);
    const outcome = rpc && (await askOn(rpc, it));
    if (outcome !== undefined) return outcome;
    rpc?.close();
    const libvirt = await connect();
    return libvirt && askOn(libvirt, it);
  }

  async function askOn(libvirt: Rpc, it: Request): Promise<DaemonOutcome | undefined> {
    const { guest, inactiveOnly, procedure, content, answer } = it;
    try {
      const domain = guest === undefined ? new Uint8Array() : await libvirt.call(LOOKUP_BY_NAME, text(guest));
      // The reply ends with the domain id, -1 for a domain that is off.
      if (inactiveOnly && createXdrReader(domain.subarray(-4)).word() !== -1)
        return refused(ACTIVE, REFUSAL.invalid);
      sent = true;
      const reply = answer(await libvirt.call(procedure, content(domain), it.program));
      succeeded = true;
      const done = { kind: 'exited', code: 0, stderr: '' } as const;
      return typeof reply === 'string' ? { ...done, stdout: reply } : { ...done, stdout: '', reading: reply };
    } catch (error) {
      if (error instanceof RpcRefused) return refused(error.message, error.code);
      return sent ? refused(`Disconnected from ${uri} due to ${errorMessage(error)}`) : undefined;
    }
  }

  const cut = Promise.withResolvers<DaemonOutcome>();
  const late = clock.after(timeout, () => cut.resolve({ kind: 'timed-out', ...SILENT }));
  const cancelled = (): void => cut.resolve({ kind: 'cancelled', ...SILENT });
  cancel?.addEventListener('abort', cancelled);
  try {
    return await Promise.race([ask(request), cut.promise]);
  } finally {
    over = true;
    late();
    cancel?.removeEventListener('abort', cancelled);
    if (succeeded && rpc !== undefined) keepIdle(commands.dial, clock, uri, rpc);
    else rpc?.close();
  }
}

const ACTIVE = 'Domain is already active';

function refused(message: string, refusal?: number): DaemonOutcome {
  const outcome = { kind: 'exited', code: 1, stdout: '', stderr: `error: ${message}\n` } as const;
  return refusal === undefined ? outcome : { ...outcome, refusal };
}
