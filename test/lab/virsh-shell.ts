/** A persistent virsh that reads commands from standard input. A call takes 0.3 ms instead of 20 ms. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import type { Lab } from './lab.ts';
import { nsenterArguments } from './nsenter.ts';

export interface VirshShell {
  /** Resolves with the command's output. Rejects if the shell has exited with its host, or after `deadline` ms. */
  ask(command: string, deadline?: number): Promise<string>;
  close(): void;
}

/** Opens one on that node; rejects when the node is down. */
export async function openVirsh(lab: Lab, node: string): Promise<VirshShell> {
  const root = await lab.inside(node, '');
  const pid = root.split('/')[2] ?? '';
  const child = spawn('nsenter', nsenterArguments(pid, ['virsh', '--quiet']), {
    env: { ...process.env, LC_ALL: 'C' },
    stdio: ['pipe', 'pipe', 'pipe'],
  });
  return talk(child, node);
}

function talk(child: ChildProcessWithoutNullStreams, node: string): VirshShell {
  let output = '';
  let number = 0;
  let check = (): void => {};
  let ended = false;
  child.stdout.on('data', (data: Buffer) => {
    output += data.toString();
    check();
  });
  child.stderr.on('data', (data: Buffer) => {
    output += data.toString();
  });
  child.stdin.on('error', () => {});
  child.on('error', () => {});
  child.on('close', () => {
    ended = true;
    check();
  });
  return {
    ask(command, deadline = 20_000) {
      number += 1;
      const mark = `end-of-${number}`;
      const answer = new RegExp(`^([^]*?)^${mark}`, 'm');
      output = '';
      return new Promise((resolve, reject) => {
        const timer = setTimeout(
          () => reject(new Error(`virsh on ${node}: no answer to ${command} within ${deadline} ms`)),
          deadline,
        );
        check = () => {
          const found = answer.exec(output)?.[1];
          if (found === undefined && !ended) return;
          clearTimeout(timer);
          check = () => {};
          if (found === undefined) reject(new Error(`virsh on ${node} has ended: ${output}`));
          else resolve(withoutEcho(found, command));
        };
        child.stdin.write(`${command}\necho ${mark}\n`);
        check();
      });
    },
    close() {
      // Killing the parent process would orphan virsh, and the host could not power off until this machine's init has reaped it.
      child.stdin.end();
    },
  };
}

/** virsh echoes its input after the prompt, which may have arrived with the previous response. */
function withoutEcho(text: string, command: string): string {
  const lines = text.split('\n').filter((line) => !line.startsWith('virsh # ') && line !== command);
  return lines.join('\n').trim();
}
