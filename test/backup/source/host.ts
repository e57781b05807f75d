/** A model of the host on which the backup helper exports the guest `db`: files in memory, libvirt, and a guest agent. */
import type { Context } from '#src/admin/backup/source/context.ts';
import type { SourceFiles } from '#src/admin/backup/source/ports.ts';
import type { Exit } from '#src/base/remote-port.ts';
import { type BackupRecord, backupPaths, JOB_SOCKET } from '#src/libvirt/backup-record.ts';

export const UUID = '11111111-2222-4333-8444-555555555555';
export const PATHS = backupPaths('/run/picket', 'db');
export const DOMAIN_DIRECTORY = '/var/lib/libvirt/qemu/domain-7-db';
export const SCRATCH_FILE = `/scratch/picket-backup-${UUID}-vda.scratch`;
export const REQUEST = { guest: 'db', scratch: '/scratch', dryRun: false };

export const ok = (stdout = ''): Exit => ({ code: 0, stdout, stderr: '' });
export const failed = (stderr: string, code = 1): Exit => ({ code, stdout: '', stderr });
export const disk = (target: string, more = ''): string =>
  `<disk type='file' device='disk'><source file='/images/${target}' index='${target}'/><target dev='${target}'/>${more}</disk>`;
export const agent = (state = 'connected'): string =>
  `<channel type='unix'><target type='virtio' name='org.qemu.guest_agent.0' state='${state}'/></channel>`;
export const domain = (devices: string, os = ''): string =>
  `<domain type='kvm'><name>db</name><uuid>${UUID}</uuid>${os}<devices>${devices}</devices></domain>`;

export interface Setup {
  readonly devices?: string;
  /** Contents by path. A path in /dev is a block device. */
  readonly files?: Readonly<Record<string, string>>;
  readonly links?: Readonly<Record<string, string>>;
  /** Overrides the result of each command that begins with the key. See `commands`. */
  readonly replies?: Readonly<Record<string, Exit>>;
}

export class Host {
  readonly context: Context;
  readonly files: Map<string, string>;
  readonly replies: Record<string, Exit>;
  /** The commands so far. Those of virsh about the guest begin with their verb. */
  readonly commands: string[] = [];
  /** The signals that stop the relay and the storage daemon. */
  readonly servers: (AbortSignal | undefined)[] = [];
  readonly inode = { ino: 1n, size: 1024n, mtimeNs: 1n };
  /** In MiB. */
  readonly space = { bavail: 50_000, blocks: 100_000, bsize: 2 ** 20 };
  readonly guest = { isFrozen: false, hasJob: false };
  /** The block nodes that were added to those of libvirt. */
  readonly nodes = new Set<string>();
  hasLostWrites = false;
  now = 0;
  /** Pauses take no real time. */
  afterPause = (): void => {};

  constructor({ devices = disk('vda') + agent(), files, links = {}, replies }: Setup = {}) {
    this.files = new Map(
      Object.entries({
        '/images/vda': '',
        '/scratch/other': '',
        ...files,
        [`${DOMAIN_DIRECTORY}/monitor.sock`]: '',
      }),
    );
    this.replies = { ...replies };
    this.context = {
      guest: 'db',
      paths: PATHS,
      files: this.#fileSystem(links),
      clock: {
        now: () => this.now,
        wall: () => Date.UTC(2026, 0, 1) + this.now,
        after: (delay, fn) => {
          if (this.now > 60_000) throw new Error('endless wait');
          queueMicrotask(() => {
            this.now += delay;
            this.afterPause();
            fn();
          });
          return () => {};
        },
      },
      attempt: async (argv) => {
        const line = argv.join(' ').replace(/^virsh --connect \S+ (\S+) --domain db/, '$1');
        this.commands.push(line);
        const override = Object.entries(this.replies).find(([start]) => line.startsWith(start));
        return override?.[1] ?? this.#execute(line, domain(devices));
      },
      unlock: async () => {},
      missingMount: async () => undefined,
      startDetached: async (_file, args) => void this.commands.push(args.join(' ')),
      relay: async (_path, _socket, over) => void this.servers.push(over),
      runProgram: (argv, options) => {
        this.commands.push(argv.join(' '));
        this.servers.push(options?.signal);
        void this.context.clock.after(100, () =>
          this.files.set(argv[argv.indexOf('--pidfile') + 1] ?? '', '1'),
        );
        return new Promise(() => {});
      },
    };
  }

  get record(): BackupRecord | null {
    return JSON.parse(this.files.get(PATHS.record) ?? 'null');
  }

  /** The commands so far that are not queries, without their arguments. */
  get actions(): readonly string[] {
    return this.commands.flatMap(
      (line) => /^(backup-helper|backup-begin|domfs\w+|domjobabort)/.exec(line)?.[0] ?? [],
    );
  }

  #execute(line: string, definition: string): Exit {
    const { guest, files } = this;
    const [verb, option, value = ''] = line.split(' ');
    switch (verb) {
      case 'dumpxml':
        return ok(option === undefined ? definition.replace('<domain', "<domain id='7'") : definition);
      case 'domid':
        return ok('7\n\n');
      case 'domjobinfo':
        return ok(`Job type: ${guest.hasJob ? 'Unbounded' : 'None'}\n`);
      case 'domblkinfo':
        return ok('Capacity:       1024\nAllocation:     512\n');
      case 'domtime':
        return guest.isFrozen ? failed('the agent is in frozen state') : ok('Time: 1\n');
      case 'domfsfreeze':
        guest.isFrozen = true;
        return ok('Froze 1 filesystem(s)\n');
      case 'domfsthaw': {
        const count = Number(guest.isFrozen);
        guest.isFrozen = false;
        return ok(`Thawed ${count} filesystem(s)\n`);
      }
      case 'backup-begin':
        for (const [, path = ''] of files.get(value)?.matchAll(/ (?:file|socket)="(.*?)"/g) ?? []) {
          if (files.has(path)) return failed(`${path} exists`);
          files.set(path, '');
        }
        guest.hasJob = true;
        return ok();
      case 'backup-dumpxml':
        return guest.hasJob ? ok(`<server socket='${JOB_SOCKET}'/>`) : failed('no domain backup job present');
      case 'qemu-monitor-command':
        return ok(JSON.stringify({ return: this.#monitor(JSON.parse(option ?? ''), definition) }));
      case 'domjobabort':
        guest.hasJob = false;
        return ok();
      default:
        return line.startsWith('qemu-img info -U --output=json json:{')
          ? ok('{"virtual-size": 1024}')
          : failed(`unknown command: ${line}`);
    }
  }

  #monitor(
    { execute, arguments: args }: { execute: string; arguments: { 'node-name': string } },
    xml: string,
  ) {
    if (execute === 'blockdev-add') this.nodes.add(args['node-name']);
    if (execute === 'blockdev-del') this.nodes.delete(args['node-name']);
    if (execute !== 'query-named-block-nodes') return {};
    const disks = [...xml.matchAll(/index='(\w+)'/g)].map(([, index]) => `libvirt-${index}-format`);
    return [...disks, ...this.nodes].map((name) => ({ 'node-name': name, image: { 'virtual-size': 1024 } }));
  }

  #fileSystem(links: Readonly<Record<string, string>>): SourceFiles {
    const { files } = this;
    const below = (path: string): string[] => [...files.keys()].filter((one) => one.startsWith(`${path}/`));
    const exists = (path: string): boolean => files.has(path) || below(path).length > 0;
    function existing(path: string): string {
      if (exists(links[path] ?? path)) return links[path] ?? path;
      throw Object.assign(new Error(`ENOENT: ${path}`), { code: 'ENOENT' });
    }
    const content = (path: string): string => files.get(existing(path)) ?? '';
    return {
      exists,
      read: async (path) => (files.has(path) ? Buffer.from(content(path)) : undefined),
      readFile: async (path) => Buffer.from(content(path)),
      list: async (path) => below(path).map((one) => one.slice(path.length + 1).replace(/\/.*/, '')),
      filesBelow: async (path) => below(path),
      realpath: async (path) => existing(path),
      writeFile: async (path, text) => void files.set(path, text),
      rename: async (from, to) => void files.set(to, content(from)).delete(from),
      rm: async (path, options) => void files.delete(options?.force ? path : existing(path)),
      stat: async (path) => {
        const real = existing(path);
        return {
          ...this.inode,
          isDirectory: () => !files.has(real),
          isBlockDevice: () => real.startsWith('/dev/'),
        };
      },
      truncate: async (path) => void existing(path),
      watchWrites: async (path) => {
        existing(path);
        return async () => {
          if (this.hasLostWrites) throw new Error('EIO');
        };
      },
      statfs: async (path) => {
        existing(path);
        return this.space;
      },
    };
  }
}
