/** A network file system that can hang on one host. Each host has its own FUSE mount of one directory. */
import { readFileSync, writeFileSync } from 'node:fs';
import type { Lab } from './lab.ts';
import { picketd } from './picket.ts';

/** Moves the disks of the guests to /srv/nas, and returns a boot script that mounts it and runs the daemon. */
export function daemonWithNas(lab: Lab, node: string, guests: readonly string[], home?: string): string {
  for (const name of guests) {
    const xml = readFileSync(`${lab.shared}/${name}.xml`, 'utf8')
      .replace("type='block'", "type='file'")
      .replace(`dev='/run/luns/${name}'`, `file='/srv/nas/${name}.raw'`);
    writeFileSync(`${lab.shared}/${name}.xml`, xml);
  }
  return `mount -t tmpfs tmpfs /srv; mkdir /srv/nas
    bindfs -f -o subtype=glusterfs,fsname=nas:/guests ${lab.shared} /srv/nas & echo $! >/run/nas.pid
    until mountpoint -q /srv/nas; do sleep 0.1; done
    echo $$ >/run/picketd.pid; exec ${picketd(lab, node, home)}\n`;
}

export async function signalNas(lab: Lab, node: string, signal: 'STOP' | 'CONT'): Promise<void> {
  const { code, stderr } = await lab.exec(node, ['sh', '-c', `kill -${signal} $(cat /run/nas.pid)`]);
  if (code !== 0) throw new Error(`${node}: ${stderr}`);
}
