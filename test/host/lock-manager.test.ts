/** The kernel lock manager's events, as `udevadm monitor --property` prints them, and its input formats. */
import { appendFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { Commands, LockspaceEvent } from '#src/base/ports.ts';
import { addressOf, createEventReader, createLockManager } from '#src/host/lock-manager.ts';
import { tempDirectory } from '#test/api/serve.ts';

describe('a kernel event', () => {
  const read = (text: string): readonly LockspaceEvent[] => {
    const found: LockspaceEvent[] = [];
    const hear = createEventReader((event) => found.push(event));
    for (const line of text.split('\n')) hear(line);
    return found;
  };

  const block = (action: string, number: number): string =>
    `KERNEL[812.310291] ${action}   /kernel/dlm/images (dlm)
ACTION=${action}
DEVPATH=/kernel/dlm/images
SUBSYSTEM=dlm
LOCKSPACE=images
SEQNUM=${number}

`;

  it('is reported for joins and leaves, and otherwise ignored', () => {
    const head = 'monitor will print the received events for:\nKERNEL - the kernel uevent\n\n';
    const text = head + block('online', 1187) + block('change', 1190) + block('offline', 1201);
    expect(read(text)).toEqual([
      { lockspace: 'images', joins: true, number: 1187 },
      { lockspace: 'images', joins: false, number: 1201 },
    ]);
  });

  it('marks the leave of a withdrawn file system', () => {
    const leave = (flag: number): string =>
      block('offline', 7).replace('LOCKSPACE', `RELEASE_RECOVER=${flag}\nLOCKSPACE`);
    expect(read(leave(0) + leave(1))).toEqual([
      { lockspace: 'images', joins: false, number: 7 },
      { lockspace: 'images', joins: false, number: 7, withdrawn: true },
    ]);
  });

  it('is buffered until it is complete', () => {
    expect(read('ACTION=online\nLOCKSPACE=images\nSEQNUM=7')).toEqual([]);
  });
});

describe('the program that holds the lockspaces', () => {
  const HEAD = 'monitor will print the received events for:\nKERNEL - the kernel uevent\n\n';

  /** The holder's state when mounts may begin. The holder takes the step `then` on the third check. */
  async function reached(then: 'listens' | 'has ended'): Promise<string> {
    const directory = await tempDirectory();
    const log = `${directory}/lockspace-events`;
    // Output from the previous holder.
    appendFileSync(log, HEAD);
    let [state, probes] = ['starts', 0];
    const commands = {
      launch: async () => ({ pid: 1, startTicks: 1 }),
      follow: () => () => {},
      alive() {
        probes += 1;
        if (probes === 3) state = then;
        if (state === 'listens') appendFileSync(log, HEAD);
        return state !== 'has ended';
      },
    } as unknown as Commands;
    const ignore = (): void => {};
    await createLockManager(commands).follow(directory, ignore, ignore);
    return state;
  }

  it.each(['listens', 'has ended'] as const)('is waited for until it %s', async (then) =>
    expect(await reached(then)).toBe(then),
  );
});

it('a timeout of the dlm_controld check is not mistaken for its absence', async () => {
  const commands = { run: async () => ({ kind: 'timed-out' }) } as unknown as Commands;
  await expect(createLockManager(commands).isDlmControldInUse()).rejects.toThrow('cannot determine');
});

describe('an address', () => {
  it('is a sockaddr_storage of 128 bytes', () => {
    const four = addressOf('10.77.1.2');
    expect(four).toHaveLength(128);
    expect([...four.subarray(0, 10)]).toEqual([2, 0, 0, 0, 10, 77, 1, 2, 0, 0]);
    const six = addressOf('fd00::1:2');
    expect([...six.subarray(0, 24)]).toEqual([
      ...[10, 0, 0, 0, 0, 0, 0, 0, 0xfd, 0, 0, 0, 0, 0, 0, 0],
      ...[0, 0, 0, 0, 0, 1, 0, 2],
    ]);
  });
});
