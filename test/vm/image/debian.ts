/** The inputs of the image: Debian's packages in one archive, and its kernel with the required modules. */
import { existsSync } from 'node:fs';
import { mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { must, run } from '#test/lab/run.ts';
import { cached } from './cache.ts';
import { KERNEL_PACKAGE, NODE_PACKAGES, SUITE } from './packages.ts';
import { unpackKernel } from './vmlinux.ts';

export interface Kernel {
  /** Uncompressed. */
  readonly kernel: string;
  /** The directory that contains lib/modules/VERSION. */
  readonly modules: string;
  readonly version: string;
}

export interface Debian extends Kernel {
  /** tar of the root file system. */
  readonly root: string;
}

const MINUTES = 60_000;
const NEEDLESS = ['man', 'doc', 'locale', 'info'].map(
  (name) => `--dpkgopt=path-exclude=/usr/share/${name}/*`,
);

/**
 * Resolves with the Debian system from the first call. To update it, remove the cache directory.
 * Downloads 250 MB from the machine's own package sources.
 */
export async function obtainDebian(report: (line: string) => void): Promise<Debian> {
  const directory = await cached('debian', [SUITE, ...NODE_PACKAGES], async (work) => {
    report(`Fetching Debian ${SUITE} for the virtual hosts (some minutes, once) ...`);
    await must(
      [
        ...['mmdebstrap', '--mode=root', '--variant=minbase', `--include=${NODE_PACKAGES.join(',')}`],
        ...['--aptopt=APT::Install-Recommends "false"', ...NEEDLESS],
        ...[SUITE, `${work}/root.tar`, await packageSource(SUITE)],
      ],
      { timeout: 30 * MINUTES },
    );
  });
  return { root: `${directory}/root.tar`, ...(await obtainKernel()) };
}

export async function obtainKernel(): Promise<Kernel> {
  const suite = process.env['PICKET_LAB_KERNEL'] ?? SUITE;
  const kernel = await cached('kernel', [suite], (work) => fetchKernel(suite, work));
  const [version = ''] = await readdir(`${kernel}/modules/lib/modules`);
  return { kernel: `${kernel}/vmlinux`, modules: `${kernel}/modules`, version };
}

/** The files of these modules and their dependencies, in load order. */
export async function moduleFiles(
  { modules, version }: Kernel,
  names: readonly string[],
): Promise<readonly string[]> {
  const files = new Set<string>();
  for (const name of names) {
    const { stdout } = await run(['modprobe', '-d', modules, '-S', version, '--show-depends', name]);
    if (!/^(insmod|builtin) /m.test(stdout)) throw new Error(`the kernel ${version} has no module ${name}`);
    for (const [, file = ''] of stdout.matchAll(/^insmod (\S+)/gm)) files.add(file);
  }
  return [...files];
}

/** Returns apt options for a private set of package lists, so that the machine's own lists stay unchanged. */
async function fetchLists(suite: string, work: string): Promise<readonly string[]> {
  await mkdir(`${work}/apt/partial`, { recursive: true });
  await writeFile(`${work}/sources.list`, `${await packageSource(suite)}\n`);
  const apt = [
    `Dir::Etc::SourceList=${work}/sources.list`,
    'Dir::Etc::SourceParts=-',
    `Dir::State::Lists=${work}/apt`,
    'Dir::State::status=/dev/null',
    `Dir::Cache=${work}/apt`,
  ].flatMap((option) => ['-o', option]);
  await must(['apt-get', ...apt, 'update'], { timeout: 10 * MINUTES });
  return apt;
}

async function fetchKernel(suite: string, work: string): Promise<void> {
  const apt = await fetchLists(suite, work);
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

/** A sources.list line for the suite on the machine's own Debian mirror, which is known to be reachable. */
export async function packageSource(suite: string): Promise<string> {
  const targets = ['apt-get', 'indextargets', '--format', '$(REPO_URI)', 'Origin: Debian', 'Label: Debian'];
  const [mirror] = (await must(targets)).split('\n');
  if (!mirror) throw new Error('apt has no package list from a Debian mirror; run apt-get update');
  return `deb ${mirror} ${suite} main`;
}
