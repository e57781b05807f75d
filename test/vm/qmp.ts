/** QEMU's monitor: commands, and events such as a reset, a shutdown or an expired watchdog. */
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { until } from '#test/lab/until.ts';

export interface QmpEvent {
  /** RESET, SHUTDOWN, WATCHDOG ... (QEMU's QMP reference). */
  readonly event: string;
  readonly data?: Readonly<Record<string, unknown>>;
}

export interface QmpEvents {
  /** Since this was opened, oldest first. */
  readonly seen: readonly QmpEvent[];
  wait(event: string, deadline: number): Promise<QmpEvent>;
  close(): void;
}

/** Follows the events of a QEMU until it exits. Rejects if it is not running. */
export function followQmp(path: string): Promise<QmpEvents> {
  const seen: QmpEvent[] = [];
  let buffer = '';
  const socket = connect(path);
  socket.setEncoding('utf8');
  return new Promise((resolve, reject) => {
    socket.on('error', reject);
    socket.on('data', (data) => {
      buffer += String(data);
      const lines = buffer.split('\n');
      buffer = lines.pop() ?? '';
      for (const line of lines) {
        const message = JSON.parse(line) as Partial<QmpEvent> & { QMP?: unknown; return?: unknown };
        if (message.QMP !== undefined) socket.write('{"execute":"qmp_capabilities"}\n');
        if (message.event !== undefined) seen.push({ ...message, event: message.event });
        if (message.return !== undefined) resolve(events);
      }
    });
    const events: QmpEvents = {
      seen,
      wait: (event, deadline) =>
        until(
          `QMP event ${event}`,
          () => seen.find((one) => one.event === event),
          deadline,
          () => JSON.stringify(seen),
        ),
      close: () => socket.destroy(),
    };
  });
}

/** Rejects if QEMU is not running or refuses the command. */
export async function executeQmp(path: string, execute: string, args: object = {}): Promise<void> {
  const socket = connect(path);
  socket.write(`{"execute":"qmp_capabilities"}\n${JSON.stringify({ execute, arguments: args, id: 1 })}\n`);
  try {
    for await (const line of createInterface(socket)) {
      const reply = JSON.parse(line) as { id?: number; error?: unknown };
      if (reply.error !== undefined) throw new Error(`${execute}: ${line}`);
      if (reply.id !== undefined) return;
    }
    throw new Error(`${execute}: QEMU has exited`);
  } finally {
    socket.destroy();
  }
}
