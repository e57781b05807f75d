/** Measures the pauses of guests with the timestamps of QEMU's own STOP and RESUME events. Lab hosts share one clock. */
import { readFile } from 'node:fs/promises';
import type { Lab } from '#test/lab/lab.ts';
import { until } from '#test/lab/until.ts';

/** Resolves with the time in ms from the guest's last STOP on `from` to the following RESUME on `to`. */
export type LastPause = (guest: string, from: string, to: string) => Promise<number>;

/** Records the events on each host until it is powered off or its libvirtd exits. */
export async function recordPauses(lab: Lab): Promise<LastPause> {
  const fileOf = (node: string): string => `${lab.shared}/qemu-events-${node}`;
  const script = 'LC_ALL=C setsid stdbuf -oL virsh qemu-monitor-event --loop >"$0" 2>&1 </dev/null &';
  for (const node of lab.nodes) await lab.exec(node, ['sh', '-c', script, fileOf(node)]);

  async function last(event: string, guest: string, node: string): Promise<number> {
    const lines = (await readFile(fileOf(node), 'utf8')).matchAll(
      /^event (\w+) at ([\d.]+) for domain '(.+?)'/gm,
    );
    const found = [...lines].findLast(([, name, , domain]) => name === event && domain === guest);
    return Number(found?.[2]) * 1000;
  }

  return (guest, from, to) =>
    until(`the pause of ${guest}`, async () => {
      const pause = (await last('RESUME', guest, to)) - (await last('STOP', guest, from));
      return pause > 0 ? pause : undefined;
    });
}
