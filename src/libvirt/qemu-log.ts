/** Recovers the cause of a failed start, which libvirt's error lacks if virtlogd has not yet written QEMU's output. */
import type { Commands } from '#src/base/ports.ts';
import { type Answer, QUERY_MS, VIRSH_ENVIRONMENT } from './virsh.ts';
import { lastError } from './virsh-errors.ts';

/** libvirt has lost QEMU's monitor, and the error contains no line from QEMU. */
const UNEXPLAINED =
  /(?:connecting to|closed the) monitor(?: \(vm='.*'\))?:?\s*$|(?:read from|write to|connect to) monitor(?: socket)?: [\w ]+\s*$/i;
/** The last option of QEMU's command line, which libvirt logs before each start. */
const LAST_OPTION = '\n-msg timestamp=on\n';
const LINE_OF_LIBVIRT = /^(?:\d{4}-\d\d-\d\d [\d:.]+\+\d{4}: |char device redirected to ).*/gm;

export function qemuLogPath(name: string): string {
  return `/var/log/libvirt/qemu/${name}.log`;
}

/** `answer` is the result of starting the domain `name`. Never rejects. */
export async function withQemuOutput(
  commands: Pick<Commands, 'run'>,
  name: string,
  answer: Answer,
): Promise<Answer> {
  if (answer.kind !== 'refused' || !UNEXPLAINED.test(answer.stderr)) return answer;
  const tail = await commands.run({
    file: 'tail',
    args: ['-c', '8192', qemuLogPath(name)],
    env: VIRSH_ENVIRONMENT,
    timeout: QUERY_MS,
  });
  const [, ...starts] = tail.kind === 'exited' ? tail.stdout.split(LAST_OPTION) : [];
  const output = starts.at(-1)?.replaceAll(LINE_OF_LIBVIRT, '').trim();
  if (!output) return answer;
  const stderr = `error: ${output}\n`;
  return { ...answer, stderr, message: lastError(stderr) || answer.message };
}
