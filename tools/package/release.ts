/** Derives the package version from package.json and the commit. */
import { statSync } from 'node:fs';
import { sourceOf } from '#src/apps/cli/version.ts';
import { VERSION } from '#src/wire/version.ts';

export interface Release {
  /**
   * `0.2.0+20261222110026.fe60613f`, plus `.modified` for local changes. dpkg and rpm sort it by age. A tagged commit has
   * the suffix too, because it would otherwise sort below the builds that preceded it.
   */
  readonly version: string;
  /** The modification time of all files, in Unix seconds. */
  readonly epoch: number;
  /** The architecture in the terms of `process.arch`. The default is that of this machine. */
  readonly arch?: string;
}

export async function releaseOf(root: string): Promise<Release> {
  const source = await sourceOf(root);
  const wanted = Number(process.env['SOURCE_DATE_EPOCH'] ?? Number.NaN);
  const time = source?.time ?? Math.floor(statSync(`${root}/package.json`).mtimeMs / 1000);
  const epoch = Number.isInteger(wanted) ? wanted : time;
  if (source === undefined) return { version: VERSION, epoch };
  const date = new Date(time * 1000).toISOString().replaceAll(/\D/g, '').slice(0, 14);
  return { version: `${VERSION}+${date}.${source.commit}${source.isModified ? '.modified' : ''}`, epoch };
}
