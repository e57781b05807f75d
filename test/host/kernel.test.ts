/** The boot ID from the kernel. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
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
