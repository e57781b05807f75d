import type { Backup } from '../store.ts';

export declare function openDirectoryBackup(source: string): Promise<Backup>;
