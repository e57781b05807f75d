/** Extracts Prometheus and promtool from the Debian package. Installing it would also start its service. */
import { rm } from 'node:fs/promises';
import { must } from '#test/lab/run.ts';
import { cached } from '#test/vm/image/cache.ts';

const PACKAGE = 'prometheus';

/** Resolves with the directory of the programs. Rejects if apt-get cannot download the package. */
export async function obtainPrometheus(): Promise<string> {
  const directory = await cached('prometheus', [PACKAGE], async (work) => {
    const download = `apt-get download ${PACKAGE}`;
    // Outdated package lists can refer to a version that is no longer available.
    const script = `${download} || { apt-get update && ${download}; }`;
    await must(['sh', '-c', script], { cwd: work, timeout: 120_000 });
    await must(['sh', '-c', 'dpkg-deb -x ./*.deb . && rm ./*.deb'], { cwd: work, timeout: 60_000 });
    await rm(`${work}/usr/share`, { recursive: true, force: true });
  });
  return `${directory}/usr/bin`;
}

/** Why Prometheus is unavailable (another distribution, no network), or undefined if `obtainPrometheus` resolves. */
export async function prometheusMissing(): Promise<string | undefined> {
  try {
    await obtainPrometheus();
    return undefined;
  } catch (error) {
    return `needs Debian's package ${PACKAGE}: ${String(error)}`;
  }
}
