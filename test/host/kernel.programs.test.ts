/** The boot ID and carrier state from the kernel. Uses a real veth pair if run as root. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import os, { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createKernel } from '#src/host/kernel.ts';

describe('the boot id', () => {
  it('is the same on every read', () => {
    const kernel = createKernel();
    expect(kernel.bootId()).toMatch(/^[0-9a-f]{32}$/);
    expect(createKernel().bootId()).toBe(kernel.bootId());
  });

  it('comes from a file of its own when nodes share a kernel', () => {
    const directory = mkdtempSync(join(tmpdir(), 'picket-boot-'));
    const bootIdFile = join(directory, 'boot_id');
    writeFileSync(bootIdFile, '01234567-89AB-cdef-0123-456789abcdef\n');
    const kernel = createKernel({ bootIdFile });
    expect(kernel.bootId()).toBe('0123456789abcdef0123456789abcdef');
    writeFileSync(bootIdFile, 'short');
    expect(() => kernel.bootId()).toThrow(`${bootIdFile} does not contain a boot ID`);
    rmSync(directory, { recursive: true });
    expect(() => kernel.bootId()).toThrow(`cannot read the boot ID from ${bootIdFile}`);
  });
});

describe('the carrier', () => {
  it('is unknown for an address that no interface has', () => {
    expect(createKernel().carrier('192.0.2.1')).toBeUndefined();
  });

  it('is present on loopback', () => {
    expect(createKernel().carrier('127.0.0.1')).toBe(true);
  });

  it('is unknown, or keeps its last value, while the interfaces cannot be listed', () => {
    const known = createKernel();
    const check = vi.spyOn(os, 'networkInterfaces').mockImplementation(() => {
      throw Object.assign(new Error('uv_interface_addresses'), { code: 'ERR_SYSTEM_ERROR' });
    });
    onTestFinished(() => {
      check.mockRestore();
      syncBuiltinESMExports();
    });
    syncBuiltinESMExports();
    expect(createKernel().carrier('127.0.0.1')).toBeUndefined();
    expect(known.carrier('127.0.0.1')).toBe(true);
  });

  it.runIf(canUnshare())('reaches the daemon without a query on its main thread', () => {
    const script = `
      mount -t sysfs sysfs /sys
      ip link add a0 type veth peer name b0
      ip addr add 10.99.0.1/24 dev a0
      ip link set a0 up
      ip link set b0 up
      exec "$0" -e '(async () => {
        const { watchNetwork } = await import("#src/apps/daemon/network-watch.ts");
        const { createKernel } = await import("#src/host/kernel.ts");
        const kernel = createKernel({ network: watchNetwork() });
        require("node:os").networkInterfaces = () => process.exit(1);
        require("node:module").syncBuiltinESMExports();
        for (const [state, carrier] of [["up", true], ["down", false], ["up", true]]) {
          require("node:child_process").execFileSync("ip", ["link", "set", "b0", state]);
          while (kernel.carrier("10.99.0.1") !== carrier) await require("node:timers/promises").setTimeout(10);
        }
        // Without the events, these would take until the next complete reading.
        for (const mtu of [1400, 1300, 1200, 1500]) {
          require("node:child_process").execFileSync("ip", ["link", "set", "a0", "mtu", String(mtu)]);
          while (kernel.mtu("10.99.0.1") !== mtu) await require("node:timers/promises").setTimeout(10);
        }
        for (const host of [2, 3, 4, 5]) {
          require("node:child_process").execFileSync("ip", ["addr", "add", "10.99.0." + host + "/24", "dev", "a0"]);
          while (kernel.interfaceOf("10.99.0." + host) !== "a0") await require("node:timers/promises").setTimeout(10);
        }
        console.log(kernel.mtu("10.99.0.1"));
      })()'`;
    const mtu = execFileSync('unshare', ['--net', '--mount', 'sh', '-ec', script, process.execPath], {
      encoding: 'utf8',
      timeout: 60_000,
    });
    expect(mtu.trim()).toBe('1500');
  });

  it.runIf(canUnshare())('of a bridge is known to change with its uplink, without an event', () => {
    const script = `
      mount -t sysfs sysfs /sys
      ip link add a0 type veth peer name b0
      ip link add br0 up type bridge
      ip link set a0 master br0 up
      ip link set b0 up
      ip addr add 10.99.0.1/24 dev br0
      exec "$0" --input-type=module -e '
        import { execFileSync } from "node:child_process";
        import { readNetwork } from "#src/host/kernel.ts";
        import { watchCarriers } from "#src/host/network-changes.ts";
        while (readNetwork().states.get("br0")?.carrier !== true);
        const hasChanged = watchCarriers(readNetwork());
        const before = hasChanged();
        execFileSync("ip", ["link", "set", "b0", "down"]);
        console.log(before, hasChanged());
      '`;
    const seen = execFileSync('unshare', ['--net', '--mount', 'sh', '-ec', script, process.execPath], {
      encoding: 'utf8',
      timeout: 60_000,
      env: { ...process.env, FORCE_COLOR: '0' },
    });
    expect(seen.trim()).toBe('false true');
  });

  it.runIf(canUnshare())('is lost when either end of the link goes down', () => {
    const script = `
      mount -t sysfs sysfs /sys
      ip link add a0 type veth peer name b0
      ip addr add 10.99.0.1/24 dev a0
      ip link set a0 up
      ip link set b0 up
      exec "$0" --input-type=module -e '
        import { execFileSync } from "node:child_process";
        import { createKernel } from "#src/host/kernel.ts";
        const kernel = createKernel();
        const look = () => kernel.carrier("10.99.0.1");
        const seen = [look()];
        execFileSync("ip", ["link", "set", "b0", "down"]);
        // A daemon that starts now has never seen it with a carrier.
        seen.push(look(), createKernel().carrier("10.99.0.1"));
        execFileSync("ip", ["link", "set", "b0", "up"]);
        seen.push(look());
        execFileSync("ip", ["link", "set", "a0", "down"]);
        seen.push(look());
        execFileSync("ip", ["link", "del", "a0"]);
        seen.push(look());
        console.log(seen.map(String).join(" "));
      '`;
    const seen = execFileSync('unshare', ['--net', '--mount', 'sh', '-ec', script, process.execPath], {
      encoding: 'utf8',
      timeout: 60_000,
    });
    expect(seen.trim()).toBe('true false false true false undefined');
  });
});

function canUnshare(): boolean {
  try {
    execFileSync('unshare', ['--net', '--mount', 'sh', '-ec', 'mount -t sysfs sysfs /sys; ip link'], {
      stdio: 'ignore',
    });
    return true;
  } catch {
    return false;
  }
}
