/** Interprets `restic:REPOSITORY`, and keeps the password of a URL out of arguments and messages. */
import { closeSync, openSync, readSync } from 'node:fs';
import { fail } from '#src/admin/storage/node.ts';
import { errorMessage } from '#src/base/ports.ts';
import { plainText } from '#src/base/text-file.ts';
import { createRedactor } from '#src/config/secrets/redactor.ts';
import type { Environment } from '../programs.ts';
import { PASSWORDS } from '../settings.ts';

export const RESTIC_PREFIX = 'restic:';

export interface Repository {
  /** For messages and records. */
  readonly location: string;
  /** The beginning of a SOURCE that selects this repository. It refers to the environment if the name has a secret. */
  readonly prefix: string;
  /** The complete environment of restic, which includes the name of the repository. Throws if restic cannot use it. */
  environment(): Environment;
  redact(text: string): string;
}

const NAME_LIMIT = 64 << 10;

/** Matches up to the last `@`, so that it also covers a password with characters that a URL does not allow. */
const URL_PASSWORD = /:\/\/[^/:]*:(.*)@/s;

export function refuseSecret(argument: string): void {
  if (!URL_PASSWORD.test(argument) && createRedactor().redact(argument) === argument) return;
  fail(
    'the name of the restic repository contains a password, which other users can read on a command line. ' +
      'Set RESTIC_REPOSITORY or RESTIC_REPOSITORY_FILE instead, and write only restic: in the command',
  );
}

/** `given` follows the prefix. If it is empty, restic's environment variables name the repository. */
export function repositoryOf(given: string, environment: Environment): Repository {
  refuseSecret(given);
  const name = given || nameIn(environment);
  const password = URL_PASSWORD.exec(name)?.[1] ?? '';
  const { redact } = createRedactor([password, environment['RESTIC_PASSWORD'] ?? '']);
  const shown = createRedactor().redact(name.replace(/(:\/\/[^/:]*:).*@/s, '$1***@'));
  return {
    location: `${RESTIC_PREFIX}${shown}`,
    prefix: `${RESTIC_PREFIX}${shown === name ? name : ''}`,
    environment() {
      // restic quotes parts of a URL that it cannot parse.
      if (/[^\w.~!$&'()*+,;=:@%-]|%(?![\da-f]{2})/i.test(password))
        fail(
          'the URL of the restic repository is not valid. Percent-encode the special characters in its password, ' +
            'such as / as %2F, and each @ in its path as %40',
        );
      // Without these variables, restic would read the first line of the disk as its password.
      if (!PASSWORDS.some((variable) => environment[variable]))
        fail(
          'the password of the restic repository is not set. Set RESTIC_PASSWORD_FILE to a file that contains it',
        );
      return {
        ...environment,
        RESTIC_REPOSITORY: name,
        RESTIC_REPOSITORY_FILE: undefined,
        // This variable would hide the snapshots of other hosts.
        RESTIC_HOST: undefined,
        // restic interprets --time in the local time zone, and that zone determines the days of its retention policy.
        TZ: 'UTC',
      };
    },
    redact: (text) => redact(text.replaceAll(name, () => shown)),
  };
}

function nameIn({ RESTIC_REPOSITORY: name, RESTIC_REPOSITORY_FILE: file }: Environment): string {
  if (name && file) fail('both RESTIC_REPOSITORY and RESTIC_REPOSITORY_FILE are set. Unset one of them');
  if (!file)
    return (
      name || fail('no restic repository is specified. Write restic:REPOSITORY, or set RESTIC_REPOSITORY')
    );
  const data = Buffer.alloc(NAME_LIMIT + 1);
  let size = 0;
  try {
    const descriptor = openSync(file, 'r');
    try {
      // A pipe may deliver the name in pieces.
      for (let count = 1; count > 0 && size < data.length; size += count)
        count = readSync(descriptor, data.subarray(size));
    } finally {
      closeSync(descriptor);
    }
  } catch (error) {
    return fail(`cannot read RESTIC_REPOSITORY_FILE: ${errorMessage(error)}`);
  }
  const refuse = (problem: string): never =>
    fail(`${file} (RESTIC_REPOSITORY_FILE) is ${problem}. It must contain the name of the repository`);
  if (size > NAME_LIMIT) refuse('too large');
  return plainText(data.subarray(0, size)).trim() || refuse('empty');
}
