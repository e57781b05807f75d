/** A lab host with a real systemd, isolated from the services of this machine. Requires root. */
import type { Command } from '#src/base/ports.ts';
import type { Operation } from '#src/config/agent.ts';
import { ports } from '#test/agents/fixture.ts';
import { bootSystemd } from '#test/lab/systemd-hosts.ts';

export interface SystemdFixture {
  /** Commands and files of that host. */
  readonly ports: Operation['ports'];
  /** Adds or replaces a unit. */
  write(unit: string, lines: readonly string[]): Promise<void>;
  run(...command: readonly string[]): Promise<string>;
  end(): Promise<void>;
}

export async function makeSystemdFixture(): Promise<SystemdFixture> {
  const hosts = await bootSystemd(['n1']);
  const { lab } = hosts;
  const root = await lab.inside('n1', '');
  const target = /^\/proc\/(\d+)\//.exec(root)?.[1] ?? '';
  const inside = (command: Command): Command => ({
    ...command,
    file: 'nsenter',
    args: ['--target', target, '--mount', '--pid', '--uts', '--ipc', '--net', command.file, ...command.args],
  });
  const { commands, files } = ports;
  return {
    ports: {
      ...ports,
      commands: { ...commands, run: (command, cancel) => commands.run(inside(command), cancel) },
      files: {
        ...files,
        read: (path) => files.read(root + path),
        list: (path) => files.list(root + path),
        stat: (path) => files.stat(root + path),
        makeDirectory: (path, mode) => files.makeDirectory(root + path, mode),
        writeDurably: (path, data, mode) => files.writeDurably(root + path, data, mode),
        remove: (path) => files.remove(root + path),
      },
    },
    async write(unit, lines) {
      const text = `${['[Unit]', 'DefaultDependencies=no', ...lines].join('\n')}\n`;
      await hosts.write('n1', `/etc/systemd/system/${unit}`, text);
      await hosts.shell('n1', 'systemctl daemon-reload');
    },
    run: async (...command) => (await lab.exec('n1', command)).stdout.trim(),
    end: () => lab.destroy(),
  };
}
