/** Lists the resources that a host can provide for a service: systemd units and unmounted file systems. */
import { umbrellaMembers, umbrellaQuery } from '#src/agents/umbrella-unit.ts';
import type { Millis, Shell } from '#src/base/ports.ts';
import { PATH_LINE } from './inventory.ts';

export interface Offers {
  /** Sorted unit names, without `.service`. */
  readonly units: readonly string[];
  /** The units that only group other units, and must not be proposed. */
  readonly umbrellas?: readonly string[];
  readonly volumes: readonly Volume[];
  readonly drbd: readonly string[];
}

export interface Volume {
  /** A device name for cluster.xml that is the same on every host with access to the disk. */
  readonly device: string;
  readonly type: string;
  readonly size: string;
}

const WITHIN: Millis = 60_000;
/** This unit is an umbrella on Debian, but runs the server on other distributions. */
const POSTGRESQL = 'postgresql';
// systemd lists only loaded instances, so the PostgreSQL clusters are also found by their configuration files.
const SCRIPT = `${PATH_LINE}systemctl list-unit-files --type=service --no-legend --plain 2>/dev/null | sed 's/^/file /'
systemctl list-units --all --type=service --no-legend --plain '*@*' 2>/dev/null | sed 's/^/instance /'
ls /etc/postgresql/*/*/postgresql.conf 2>/dev/null | awk -F/ '{ print "instance postgresql@" $4 "-" $5 ".service loaded" }'
systemctl ${umbrellaQuery(`${POSTGRESQL}.service`).join(' ')} 2>/dev/null
lsblk --noheadings --pairs --output UUID,FSTYPE,SIZE,MOUNTPOINT 2>/dev/null
timeout 10 drbdadm sh-resources 2>/dev/null | sed 's/^/drbd /'
true`;
/** Types that are mounted automatically or are not file systems. */
const NO_FILE_SYSTEM = /^(?:|swap|LVM2_member|drbd|linux_raid_member|crypto_LUKS|iso9660|squashfs|vfat)$/;

export async function offersOf(shell: Shell): Promise<Offers> {
  return parseOffers((await shell.run(SCRIPT, WITHIN)).stdout);
}

/** Never throws. */
export function parseOffers(text: string): Offers {
  const found = text.matchAll(/^(?:file|instance) (\S+)\.service\s+(\S*)/gm);
  // Templates cannot be started directly, and an alias duplicates another unit.
  const units = [...found].filter(
    ([, name = '', state]) => !name.endsWith('@') && state !== 'alias' && state !== 'masked',
  );
  const volumes = [...text.matchAll(/^UUID="([\w-]+)" FSTYPE="([^"]*)" SIZE="([^"]*)" MOUNTPOINT=""$/gm)];
  return {
    units: [...new Set(units.map(([, name = '']) => name))].toSorted(),
    ...(umbrellaMembers(text) && { umbrellas: [POSTGRESQL] }),
    volumes: volumes
      .map(([, uuid = '', type = '', size = '']) => ({ device: `UUID=${uuid}`, type, size: size.trim() }))
      .filter(({ type }) => !NO_FILE_SYSTEM.test(type)),
    drbd: [...text.matchAll(/^drbd (.+)$/gm)]
      .flatMap(([, names = '']) => names.split(/\s+/))
      .filter((name) => name !== ''),
  };
}
