import type { BackupStore } from '../store.ts';

export declare function openDirectoryStore(directory: string): BackupStore;
