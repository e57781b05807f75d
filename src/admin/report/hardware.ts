/** Lists the models and firmware of this host. It never reads serial numbers, UUIDs, asset tags or MAC addresses. */
import { type Files, readText } from '#src/base/ports.ts';
import { columns } from '#src/views/columns.ts';
import type { Found, Gap } from './host-part.ts';
import { runTools, type ToolPorts } from './run-tools.ts';
import type { ToolFile } from './tools.ts';

export const HARDWARE_FILE = 'hardware.txt';

/** Files below /sys/class. */
const PARTS: Readonly<Record<string, readonly string[]>> = {
  Server: ['dmi/id/sys_vendor', 'dmi/id/product_name', 'dmi/id/product_version'],
  Board: ['dmi/id/board_vendor', 'dmi/id/board_name', 'dmi/id/board_version'],
  Firmware: ['dmi/id/bios_vendor', 'dmi/id/bios_version', 'dmi/id/bios_date'],
  Watchdog: ['watchdog/watchdog0/identity'],
};

/** `sys` is /sys, except in tests. Programs in `hung` are skipped. */
export async function hardwareFile(
  ports: ToolPorts,
  files: Pick<Files, 'read' | 'list'>,
  sys: string,
  hung: Set<string>,
): Promise<Found> {
  const gaps: Gap[] = [];
  const read = async (path: string): Promise<string | undefined> =>
    (await readText(files, `${sys}/class/${path}`).catch(() => undefined))?.trim();

  async function outputOf(...command: ToolFile['commands'][number]): Promise<string | undefined> {
    const output = await runTools(ports, { name: '', what: '', commands: [command] }, hung);
    gaps.push(...output.gaps);
    return output.files[0]?.text;
  }

  async function adapter(name: string, uevent: string): Promise<string> {
    const udev = await outputOf('udevadm', 'info', '--query=property', `--path=${sys}/class/net/${name}`);
    const ethtool = await outputOf('ethtool', '-i', name);
    const firmware = valueIn(ethtool, 'firmware-version:');
    return joined([
      valueIn(udev, 'ID_VENDOR_FROM_DATABASE='),
      valueIn(udev, 'ID_MODEL_FROM_DATABASE='),
      valueIn(uevent, 'PCI_ID=')?.replace(/^/, 'PCI '),
      `driver ${valueIn(uevent, 'DRIVER=') ?? 'unknown'}`,
      `firmware ${firmware ?? (ethtool === undefined ? 'unknown (requires ethtool)' : 'unknown')}`,
    ]);
  }

  const rows: (readonly [string, string])[] = [];
  for (const [label, paths] of Object.entries(PARTS))
    rows.push([label, joined(await Promise.all(paths.map(read)))]);
  rows.push(['Kernel', joined([valueIn(await outputOf('uname', '-srm'), 'Linux')])]);
  for (const name of (await files.list(`${sys}/class/net`).catch(() => [])).toSorted()) {
    // Bridges, bonds and guests' ports have no device, and a virtual function has the model of its adapter.
    const uevent = await read(`net/${name}/device/uevent`);
    if (uevent !== undefined && (await read(`net/${name}/device/physfn/uevent`)) === undefined)
      rows.push([`Adapter ${name}`, await adapter(name, uevent)]);
  }
  const cells = rows.map((row) => row.map((text) => ({ text })));
  const text = `${columns(cells, Infinity, 0).join('\n')}\n`;
  return { files: [{ name: HARDWARE_FILE, what: 'models and firmware of this host', text }], gaps };
}

function valueIn(text: string | undefined, label: string): string | undefined {
  const line = text?.split('\n').find((one) => one.startsWith(label));
  return line?.slice(label.length).trim() || undefined;
}

function joined(parts: readonly (string | undefined)[]): string {
  return parts.filter(Boolean).join(', ') || 'unknown';
}
