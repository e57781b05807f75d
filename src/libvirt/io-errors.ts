/** The I/O errors of guests, which libvirt passes on from QEMU's monitor. */
import { ALL_GUESTS, type EventKind } from './domain-events.ts';
import { QEMU_PROGRAM } from './rpc.ts';
import { joined, text, word } from './xdr.ts';

const REGISTER_MONITOR_EVENT = 4;

/**
 * QEMU sends this event with every error policy, and a subscription taints no domain. libvirt 9.0 fails to encode its own
 * `io-error` event for a disk without a path, such as an unnamed NBD export.
 * `index` is that of the disk's `<source>`. It is empty if a filter hides the disk, as during a backup.
 */
export const IO_ERRORS: EventKind<{
  readonly guest: string;
  readonly index: string;
  readonly isPaused: boolean;
}> = {
  register: (rpc) =>
    rpc.call(
      REGISTER_MONITOR_EVENT,
      joined(ALL_GUESTS, word(1), text('BLOCK_IO_ERROR'), word(0)),
      QEMU_PROGRAM,
    ),
  procedure: 6,
  read(guest, reader) {
    // Skip the name and the time of the event.
    reader.text();
    reader.hyper();
    reader.word();
    const details = reader.optional() ?? '';
    const index = /"node-name": ?"libvirt-(\d+)-/.exec(details)?.[1] ?? '';
    return { guest, index, isPaused: /"action": ?"stop"/.test(details) };
  },
};
