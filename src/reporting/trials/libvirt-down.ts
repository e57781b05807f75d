/** The finding about a libvirt that is not running, with the command that starts it. */
import type { Files } from '#src/base/ports.ts';
import type { FitnessFinding } from '#src/cluster/ledger/fitness-records.ts';
import { advise } from '#src/conditions/advise.ts';
import { isSocketEnabled, libvirtDaemon } from '#src/libvirt/units.ts';

export async function libvirtDown(
  files: Pick<Files, 'read' | 'stat'>,
  isMissing: boolean,
): Promise<FitnessFinding> {
  if (isMissing)
    return {
      prevents: 'start',
      cause: 'libvirt is not installed',
      fix: 'install it on this host',
      steps: [],
    };
  const daemon = await libvirtDaemon(files, 'qemu');
  const listener = daemon === 'libvirtd' ? daemon : 'virtproxyd';
  // The daemon does not start its migration sockets, and systemd refuses to start them once their daemon is running.
  const sockets: string[] = [];
  for (const socket of [`${listener}-tcp.socket`, `${listener}-tls.socket`])
    if (await isSocketEnabled(files, socket)) sockets.push(socket);
  const { text: fix, steps } =
    advise`run on this host: ${{ command: ['systemctl', 'start', ...sockets, daemon] }}`;
  return { prevents: 'start', cause: 'libvirt is not running', fix, steps };
}
