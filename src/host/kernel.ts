/** The real Kernel, which provides the boot ID. */
import { readFileSync } from 'node:fs';
import { HostError, type Kernel } from '#src/base/ports.ts';
import { hostError } from '#src/host/host-error.ts';

export interface KernelOptions {
  /** A file with a per-node boot ID, for nodes that share a kernel (containers, tests). */
  readonly bootIdFile?: string;
}

/** `bootId` throws HostError if the ID cannot be read or is not 32 hex digits. */
export function createKernel({ bootIdFile = '/proc/sys/kernel/random/boot_id' }: KernelOptions = {}): Kernel {
  return { bootId: () => readBootId(bootIdFile) };
}

function readBootId(file: string): string {
  let text: string;
  try {
    text = readFileSync(file, 'utf8');
  } catch (error) {
    throw hostError(error, `read the boot ID from ${file}`);
  }
  const id = text.trim().replaceAll('-', '').toLowerCase();
  if (!/^[0-9a-f]{32}$/.test(id))
    throw new HostError('EINVAL', `${file} does not contain a boot ID (32 hex digits)`);
  return id;
}
