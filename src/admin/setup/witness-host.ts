/** Inspects, sets up and removes picket-witness on its host. The key travels only through the shell's standard input. */
import { canonicalIp } from '#src/base/address.ts';
import { HostError, type Millis, type Shell } from '#src/base/ports.ts';
import { commandLine } from '#src/conditions/step.ts';
import { type Key, parseKeys } from '#src/config/key-file.ts';
import { witnessKeyText } from '#src/wire/witness-key-file.ts';
import { KEY_FILE } from './cluster-files.ts';
import { readFacts } from './facts.ts';
import { PATH_LINE } from './inventory.ts';
import { fetchFiles, type HostFile, placeFiles } from './place-files.ts';

export const SETTINGS_FILE = '/etc/default/picket-witness';
/** The shell commands that make a host forget its cluster. */
export const FORGET_CLUSTER = `systemctl disable --now picket-witness && rm -f ${KEY_FILE} ${SETTINGS_FILE} /var/lib/picket-witness/vote`;
const WITHIN: Millis = 120_000;

export interface WitnessFacts {
  /** The address at which SSH reached the host. */
  readonly address: string | undefined;
  readonly macs: readonly string[];
  /** Undefined if the package is installed and supports a witness key. */
  readonly unusable: { readonly why: string; readonly remedy: string } | undefined;
  /** The cluster name in the settings, which is empty if they have none. Undefined without settings. */
  readonly cluster: string | undefined;
  readonly key: string | undefined;
}

export interface WitnessSettings {
  readonly cluster: string;
  readonly keys: readonly Key[];
  readonly address: string;
  readonly port: number;
}

/** Rejects with HostError. */
export async function readWitnessFacts(shell: Shell): Promise<WitnessFacts> {
  const { connection, macs, program, outdated, machine, installer } = await readFacts(shell, {
    connection: 'echo "$SSH_CONNECTION"',
    macs: 'cat /sys/class/net/*/address',
    program: 'command -v picket-witness',
    outdated: 'picket-witness --convert-key --help >/dev/null; [ $? != 2 ] || echo yes',
    machine: 'uname -m',
    installer: 'command -v dpkg || command -v dnf',
  });
  const files = await fetchFiles(shell, [KEY_FILE, SETTINGS_FILE]);
  const [key, settings] = [KEY_FILE, SETTINGS_FILE].map(
    (one) => files.find(({ path }) => path === one)?.text,
  );
  const why = program === '' ? 'Picket is not installed' : outdated && 'Picket must be upgraded';
  return {
    address: canonicalIp(connection.split(' ')[2] ?? ''),
    macs: macs.split(' ').filter((mac) => /^(?:[\da-f]{2}:){5}[\da-f]{2}$/.test(mac) && /[^0:]/.test(mac)),
    unusable: why === '' ? undefined : { why, remedy: installation(machine, installer) },
    cluster:
      settings === undefined ? undefined : (/^[^#\n]*--cluster[ =]+([\w.+@-]+)/m.exec(settings)?.[1] ?? ''),
    key,
  };
}

/** The names of Node.js and Debian for each output of `uname -m`. */
const ARCHITECTURES: Readonly<Record<string, readonly [node: string, deb: string]>> = {
  x86_64: ['x64', 'amd64'],
  aarch64: ['arm64', 'arm64'],
  ppc64le: ['ppc64', 'ppc64el'],
  s390x: ['s390x', 's390x'],
};

function installation(machine: string, installer: string): string {
  const [node, deb] = ARCHITECTURES[machine] ?? [];
  if (node === undefined)
    return `There is no package for its architecture (${machine}). Use a host with 64-bit Linux on x86 or Arm`;
  const command = installer.endsWith('dpkg')
    ? `apt install ./picket_*_${deb}.deb`
    : installer.endsWith('dnf')
      ? `dnf install ./picket-*.${machine}.rpm`
      : `tar -xzf picket-*-linux-${node}.tar.gz -C / && /usr/lib/picket/setup install`;
  const build =
    node === process.arch
      ? "Copy the nodes' package"
      : `Build a package with npm run package -- --arch ${node}, copy it`;
  return `${build} to that host, and run there: ${command}`;
}

/** Returns no keys for a missing or invalid file. */
export function keysIn(text: string | undefined): readonly Key[] {
  const parsed = parseKeys(text ?? '', KEY_FILE);
  return parsed.ok ? parsed.keys : [];
}

export function witnessKeyFile(cluster: string, keys: readonly Key[]): HostFile {
  return { path: KEY_FILE, text: witnessKeyText(cluster, keys), mode: '600' };
}

/** Writes the files that the host lacks, and starts the unit. Resolves with the reason if that fails. */
export function installWitness(
  shell: Shell,
  facts: WitnessFacts,
  { cluster, keys, address, port }: WitnessSettings,
): Promise<string | undefined> {
  const options = `--cluster ${cluster} --port ${port}${address.includes(':') ? ' --listen ::' : ''}`;
  const files = [
    ...(facts.key === undefined ? [witnessKeyFile(cluster, keys)] : []),
    ...(facts.cluster === undefined
      ? [{ path: SETTINGS_FILE, text: `OPTIONS="${options}"\n`, mode: '644' }]
      : []),
  ];
  return causeOf(async () => {
    if (files.length > 0 && [...(await placeFiles(shell, files)).values()].includes('other'))
      return 'another command is setting up the same host';
    const verb = files.length > 0 ? 'restart' : 'start';
    const why = await run(shell, `systemctl enable picket-witness && systemctl ${verb} picket-witness`);
    return why && `${why.replace(/\.$/, '')}. For details, run there: journalctl -u picket-witness`;
  });
}

/** Resolves with the reason if that fails. */
export function uninstallWitness(shell: Shell): Promise<string | undefined> {
  return causeOf(() => run(shell, FORGET_CLUSTER));
}

/** Returns the name of a running libvirt guest on the shell's host that has one of these MAC addresses. */
export async function guestWith(shell: Shell, macs: readonly string[]): Promise<string | undefined> {
  if (macs.length === 0) return undefined;
  const script = `virsh list --name | while read -r name; do
    [ -z "$name" ] || ! virsh domiflist "$name" </dev/null | grep -qiE "${macs.join('|')}" || echo "$name"
  done`;
  const { guest } = await readFacts(shell, {
    guest: commandLine({ command: ['timeout', '30', 'sh', '-c', script] }),
  });
  return guest || undefined;
}

async function run(shell: Shell, line: string): Promise<string | undefined> {
  const { code, stdout } = await shell.run(`${PATH_LINE}exec 2>&1\n${line}`, WITHIN);
  const lines = stdout.trim().split('\n');
  return code === 0
    ? undefined
    : lines.find((one) => /fail/i.test(one)) || lines.at(-1) || `exit code ${code}`;
}

function causeOf(work: () => Promise<string | undefined>): Promise<string | undefined> {
  return work().catch((error: unknown) => {
    if (error instanceof HostError) return error.message;
    throw error;
  });
}
