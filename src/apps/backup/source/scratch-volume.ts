/** Removes the scratch space of finished backups. */
import type { SourcePorts } from './ports.ts';

export async function removeUnusedScratch(_ports: SourcePorts): Promise<void> {}
