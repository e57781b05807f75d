/**
 * `--location` puts the kernel of a network installer on a bootable CD. A `<kernel>` in the definition would start the
 * installer at every boot, and the guest could neither start nor migrate without that file.
 */
import { oneLine } from '#src/base/safe-text.ts';
import { generatedMedium, IMAGES, type Medium } from './guest-media.ts';
import type { Firmware } from './images/firmware.ts';
import { hasMagic } from './images/raw-layout.ts';
import { fail, type Node, UNLIMITED } from './node.ts';
import { MIB } from './values.ts';

export interface Installer {
  /** `URL` or `URL,kernel=PATH,initrd=PATH`, as for virt-install. */
  readonly location?: string;
  /** The command line of the installer's kernel. */
  readonly extraArgs?: string;
}

interface Tree {
  readonly kernel: string;
  readonly initrd: string;
  /** The kernel parameter that passes the URL to the installer. */
  readonly parameter?: string;
}

const DEBIAN = 'current/images/netboot/debian-installer/amd64';
const TREES: readonly Tree[] = [
  { kernel: `${DEBIAN}/linux`, initrd: `${DEBIAN}/initrd.gz` },
  { kernel: 'images/pxeboot/vmlinuz', initrd: 'images/pxeboot/initrd.img', parameter: 'inst.repo' },
  { kernel: 'boot/x86_64/loader/linux', initrd: 'boot/x86_64/loader/initrd', parameter: 'install' },
];

const GRUB: Readonly<Record<Firmware, Readonly<Record<'platform' | 'debian' | 'rhel', string>>>> = {
  bios: { platform: 'i386-pc', debian: 'grub-pc-bin', rhel: 'grub2-pc-modules' },
  uefi: { platform: 'x86_64-efi', debian: 'grub-efi-amd64-bin', rhel: 'grub2-efi-x64-modules' },
};

/** curl's exit code for a status of 400 or more. */
const HTTP_ERROR = 22;
/** Some servers refuse HEAD, and others ignore a range and send the whole file. */
const PROBES = [['--head'], ['--range', '0-0', '--output', '/dev/null']];
/** The largest installers have about 200 MiB, and the local node holds three copies for a moment. */
const ROOM = 640 * MIB;

export async function planInstaller(
  local: Node,
  path: string,
  firmware: Firmware,
  { location = '', extraArgs = '' }: Installer,
): Promise<Medium> {
  const { url, trees } = parseLocation(location);
  const extra = parseParameters(extraArgs);
  const mkrescue = await grubCommand(local, firmware);
  const tree = await findTree(local, url, trees);
  const parameters = [...(tree.parameter === undefined ? [] : [`${tree.parameter}=${url}`]), ...extra];
  const linux = ['linux', '/kernel', ...parameters.map((one) => `'${one}'`)].join(' ');

  return generatedMedium(local, {
    text: `Download the installer ${url}${tree.kernel}, and write it to ${path} on each node`,
    path,
    size: ROOM,
    directory: `${IMAGES}/picket-installer.tmp`,
    async build(data, iso) {
      await local.write(`${data}/boot/grub/grub.cfg`, `insmod all_video\n${linux}\ninitrd /initrd\nboot\n`);
      for (const file of ['kernel', 'initrd'] as const)
        await local.run([...curl(url), '--output', `${data}/${file}`, url + tree[file]], UNLIMITED);
      if (!hasMagic(Buffer.from((await local.read(`${data}/kernel`, 0)) ?? []), 0x202, 'HdrS'))
        fail(`${url}${tree.kernel} is not a Linux kernel for x86. Check the URL of --location`);
      await local.run([...mkrescue, `--output=${iso}`, data]);
    },
  });
}

function parseLocation(location: string): { readonly url: string; readonly trees: readonly Tree[] } {
  const [written = '', ...options] = location.split(/,(?=(?:kernel|initrd)=)/);
  const url = URL.parse(written);
  if (url === null || !/^https?:$/.test(url.protocol))
    fail('--location requires the HTTP or HTTPS URL of an installation tree. For an ISO image, use --cdrom');
  if (url.username + url.password + url.search + url.hash !== '')
    fail('the URL of --location cannot contain credentials, a query or a fragment');
  const [kernel, initrd] = ['kernel=', 'initrd='].map((name) =>
    options
      .find((one) => one.startsWith(name))
      ?.slice(name.length)
      .replace(/^\/+/, ''),
  );
  const base = url.href.replace(/\/?$/, '/').replaceAll("'", '%27');
  if (options.length === 0) return { url: base, trees: TREES };
  if (!kernel || !initrd) fail('specify both paths, as in --location URL,kernel=PATH,initrd=PATH');
  return { url: base, trees: [{ kernel, initrd }] };
}

/** GRUB quotes a parameter with spaces again, but it would pass a backslash before any other quote or backslash. */
function parseParameters(text: string): readonly string[] {
  if (/['\\]/.test(text) || text.split('"').length % 2 === 0)
    fail('--extra-args cannot contain single quotes, backslashes or unbalanced double quotes');
  return (text.match(/(?:[^\s"]|"[^"]*")+/g) ?? []).map((one) => one.replaceAll('"', ''));
}

/** Also verifies that the other required programs are installed. */
async function grubCommand(local: Node, firmware: Firmware): Promise<readonly string[]> {
  const { platform, debian, rhel } = GRUB[firmware];
  await local.run(['xorrisofs', '-version']);
  await local.run(['curl', '--version']);
  if (firmware === 'uefi') await local.run(['mformat', '--version']);
  for (const program of ['grub-mkrescue', 'grub2-mkrescue']) {
    if ((await local.runIfInstalled([program, '--version'])) === undefined) continue;
    for (const directory of [`/usr/lib/grub/${platform}`, `/usr/share/grub2/${platform}`])
      if ((await local.attempt(['test', '-e', `${directory}/linux.mod`])).code === 0)
        return [program, `--directory=${directory}`, '--fonts=', '--locales=', '--themes='];
  }
  return fail(
    `--location requires GRUB for ${platform} on ${local.name}. Install ${debian} (Debian), or grub2-tools-extra and ${rhel} (RHEL)`,
  );
}

/** A redirect must not lead from HTTPS to HTTP, and a stalled download must end. */
function curl(url: string): readonly string[] {
  return [
    ...['curl', '--fail', '--silent', '--show-error', '--globoff', '--location'],
    ...['--proto-redir', url.startsWith('https:') ? '=https' : '=http,https'],
    ...['--connect-timeout', '30', '--speed-limit', '1', '--speed-time', '120'],
  ];
}

async function findTree(local: Node, url: string, trees: readonly Tree[]): Promise<Tree> {
  let reason = '';
  async function exists(file: string): Promise<boolean> {
    for (const probe of PROBES) {
      const { code, stderr } = await local.attempt([...curl(url), ...probe, url + file]);
      if (code === 0) return true;
      reason = oneLine(stderr).trim();
      if (code !== HTTP_ERROR)
        fail(
          `cannot read ${url} from ${local.name} (${reason}). Check the URL, or set a proxy in /root/.curlrc`,
        );
    }
    return false;
  }
  for (const tree of trees) if ((await exists(tree.kernel)) && (await exists(tree.initrd))) return tree;
  return fail(
    `found no installer at ${url} (${reason}). Specify the directory that contains images/pxeboot, Debian's installer-amd64, or --location URL,kernel=PATH,initrd=PATH`,
  );
}
