/** A backup in its own process, which prints a line and stalls in the middle of its disk. Arguments: TARGET DISK-AS-JSON */
import { writeSync } from 'node:fs';
import { openStore } from '#src/admin/backup/open.ts';
import type { NbdDisk } from '#src/admin/backup/store.ts';

const [target = '', json = ''] = process.argv.slice(2);
const disk: NbdDisk = JSON.parse(json);
const writer = await openStore(target).begin('web0', 'pair');
await writer.addDisk(disk, {
  onProgress(remaining) {
    if (remaining > disk.virtualSize / 2) return;
    writeSync(1, 'halfway\n');
    process.kill(process.pid, 'SIGSTOP');
  },
});
