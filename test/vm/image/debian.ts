/** The inputs of the image: Debian's packages in one archive, and its kernel with the required modules. */
import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { must } from '#test/lab/run.ts';
import { cached } from './cache.ts';
import { KERNEL_PACKAGE, NODE_PACKAGES } from './packages.ts';
import { unpackKernel } from './vmlinux.ts';

export interface Debian {
  /** tar of the root file system. */
  readonly root: string;
  /** Uncompressed. */
  readonly kernel: string;
  /** The directory that contains lib/modules/VERSION. */
  readonly modules: string;
  readonly version: string;
}

const MINUTES = 60_000;
const SUITE = 'bookworm';
const NEEDLESS = ['man', 'doc', 'locale', 'info'].map(
  (name) => `--dpkgopt=path-exclude=/usr/share/${name}/*`,
);

/**
 * Resolves with the Debian system from the first call. To update it, remove the `debian-...` directory from the cache.
 * Downloads 250 MB from the machine's own package sources.
 */
export async function obtainDebian(report: (line: string) => void): Promise<Debian> {
  const directory = await cached('debian', [SUITE, KERNEL_PACKAGE, ...NODE_PACKAGES], async (work) => {
    report(`Fetching Debian ${SUITE} for the virtual hosts (some minutes, once) ...`);
    await fetchKernel(work);
    await must(
      [
        ...['mmdebstrap', '--mode=root', '--variant=minbase', `--include=${NODE_PACKAGES.join(',')}`],
        ...['--aptopt=APT::Install-Recommends "false"', ...NEEDLESS],
        ...[SUITE, `${work}/root.tar`, ...(await packageSources())],
      ],
      { timeout: 30 * MINUTES },
    );
  });
  const suite = process.env['PICKET_LAB_KERNEL'];
  const kernel = suite ? await cached('kernel', [suite], (work) => fetchKernelOf(suite, work)) : directory;
  const [version = ''] = await readdir(`${kernel}/modules/lib/modules`);
  return {
    root: `${directory}/root.tar`,
    kernel: `${kernel}/vmlinux`,
    modules: `${kernel}/modules`,
    version,
  };
}

/** Fetches the kernel of another suite from the machine's Debian mirror, with package lists that the machine's apt never sees. */
async function fetchKernelOf(suite: string, work: string): Promise<void> {
  const targets = ['apt-get', 'indextargets', '--format', '$(REPO_URI)', 'Origin: Debian', 'Label: Debian'];
  const [mirror] = (await must(targets)).split('\n');
  await mkdir(`${work}/apt/partial`, { recursive: true });
  await writeFile(`${work}/sources.list`, `deb ${mirror} ${suite} main\n`);
  const apt = [
    `Dir::Etc::SourceList=${work}/sources.list`,
    'Dir::Etc::SourceParts=-',
    `Dir::State::Lists=${work}/apt`,
    'Dir::State::status=/dev/null',
    `Dir::Cache=${work}/apt`,
  ].flatMap((option) => ['-o', option]);
  await must(['apt-get', ...apt, 'update'], { timeout: 10 * MINUTES });
  await fetchKernel(work, apt);
}

async function fetchKernel(work: string, apt: readonly string[] = []): Promise<void> {
  const depends = await must(['apt-cache', ...apt, 'depends', '--important', KERNEL_PACKAGE]);
  const [, name, version] = /Depends: (linux-image-(\S+))/.exec(depends) ?? [];
  if (name === undefined) throw new Error(`apt-cache knows no kernel for ${KERNEL_PACKAGE}:\n${depends}`);
  const [package_, tree] = [`${work}/package`, `${work}/tree`];
  await mkdir(package_);
  // Newer kernels are split into several packages.
  const parts = (await must(['apt-cache', ...apt, 'depends', '--important', name])).match(
    /linux-(base|binary|modules)-\d\S+/g,
  );
  await must(['apt-get', ...apt, 'download', name, ...(parts ?? [])], {
    cwd: package_,
    timeout: 10 * MINUTES,
  });
  for (const deb of await readdir(package_)) {
    await must(['dpkg-deb', '-x', `${package_}/${deb}`, tree], { timeout: 5 * MINUTES });
  }
  // Since Debian 13 the modules are below /usr, and the split packages have the kernel next to them.
  if (!existsSync(`${tree}/lib`)) await rename(`${tree}/usr/lib`, `${tree}/lib`);
  const split = `${tree}/lib/modules/${version}/vmlinuz`;
  await unpackKernel(existsSync(split) ? split : `${tree}/boot/vmlinuz-${version}`, `${work}/vmlinux`);
  await must(['depmod', '-b', tree, `${version}`], { timeout: 5 * MINUTES });
  await mkdir(`${work}/modules/lib`, { recursive: true });
  await rename(`${tree}/lib/modules`, `${work}/modules/lib/modules`);
  await rm(package_, { recursive: true });
  await rm(tree, { recursive: true });
}

/** The machine's own Debian sources, which are known to be reachable. Third-party sources are not needed. */
export async function packageSources(): Promise<readonly string[]> {
  const directory = '/etc/apt/sources.list.d';
  const names = await readdir(directory).catch(() => []);
  const files = ['/etc/apt/sources.list', ...names.map((name) => `${directory}/${name}`)];
  const debian: string[] = [];
  for (const file of files.filter((path) => /\.(list|sources)$/.test(path))) {
    if (/debian\.org|debian-archive/.test(await readFile(file, 'utf8').catch(() => ''))) debian.push(file);
  }
  return debian;
}
