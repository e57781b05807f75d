/** Extracts the cause of a failure from the output of a program, as one line without secrets. */
import { abridged, oneLine } from '#src/base/safe-text.ts';
import { quotedOutput } from '#src/base/secrets/quoted-output.ts';
import { isSecretName } from '#src/base/secrets/secret-parts.ts';
import { createRedactor, secretsAmong } from '#src/config/secrets/redactor.ts';

const LONGEST_LINE = 300;

/** Messages that Python and the agents' library also print on success. They never explain a failure. */
const NOISE: readonly RegExp[] = [
  /\b\w*Warning: /,
  /^Traceback /,
  /Parse error: Ignoring unknown option/,
  /Please use '-h' for usage/,
  /: validate-all failed/, // The preceding line has the reason.
  /^(?:[-\d]+ [\d:,.]+ )?(?:DEBUG|INFO)\b/,
];

/** The prefix that the library adds to each message, with a time, a level and a logger. */
const PREFIX = /^(?:[-\d]+ [\d:,.]+ )?(?:(?:ERROR|CRITICAL|WARNING)(?::root)?: ?)?(?:Failed: )?/;

/** Messages that need an explanation. */
const HINTS: readonly (readonly [RegExp, string])[] = [
  [
    /Unable to obtain correct plug status/,
    'usually a wrong user name or password; otherwise a wrong plug or insufficient privileges',
  ],
  [
    /Unable to connect\/login|Login failed|Unable to establish/i,
    'wrong user name or password, or the device does not respond',
  ],
  [/Connection timed out/, 'check the address, the port and the cable'],
  [/Timed out waiting to power OFF/, 'the power stayed on because the device refused or ignored the command'],
  [/^Failed object: /, 'the device has no such outlet, or this user or community may not switch it'],
  [/Timeout: No Response from/, 'no answer; check the address, the cable, and the community or user'],
  [/Unable to get PowerState/, 'usually a wrong user name or password; otherwise a wrong systems_uri'],
  [
    /not found or was not executable|ool not found|Cannot run command/,
    'a program that the agent requires is not installed; picket check shows its package',
  ],
  [
    /certificate is not trusted|CERTIFICATE_VERIFY_FAILED/,
    'set ssl_insecure="1" to accept a self-signed certificate',
  ],
];

/**
 * Internal errors of the agents and their libraries, and what they mean. For example, fence_redfish raises `KeyError`
 * when a response lacks an expected field.
 */
const MEANINGS: readonly (readonly [RegExp, string])[] = [
  [
    /KeyError: '(Members|Systems|@odata\.id)'/,
    'the controller did not list its systems, usually because of a wrong user name or password',
  ],
  [/\bsystem_uri\b/, 'the controller lists no system; set systems_uri manually'],
  [
    /KeyError: '(Actions|#ComputerSystem\.Reset|target)'/,
    'the controller offers no power control; check the privileges and systems_uri',
  ],
  [/send_(?:get|post)_request: Expecting value/, 'the response is not Redfish; check the address and port'],
];

/** Extracts the relevant part of an error from Python's requests library. */
const HTTP =
  /HTTPS?ConnectionPool\(host='([^']*)', port=(\d+)\).*?(?:\[Errno -?\d+\] ([\w ]+)|(CERTIFICATE_VERIFY_FAILED)|(timed out))/;

/** Removes noise, source lines and control characters from the output. */
export function meaningfulLines(output: string): readonly string[] {
  return output
    .split(/\r?\n/)
    .filter((line) => !/^\s/.test(line)) // continuation lines of warnings and tracebacks
    .map((line) => line.replaceAll(/[\p{Cc}]/gu, '').trimEnd())
    .filter((line) => line !== '' && !NOISE.some((noise) => noise.test(line)))
    .map((line) => line.replace(PREFIX, ''))
    .filter((line) => line !== '');
}

/** Returns the last meaningful line of stderr, or else of stdout, with a hint and without secrets. May be empty. */
export function lastOutput(
  output: { readonly stdout: string; readonly stderr: string },
  attributes: Readonly<Record<string, string>>,
): string {
  const line =
    uncaughtException(output.stderr) ??
    meaningfulLines(output.stderr).at(-1) ??
    meaningfulLines(output.stdout).at(-1) ??
    '';
  const meaning = MEANINGS.find(([pattern]) => pattern.test(line))?.[1];
  // The line is redacted before it is truncated, because part of a password is still a secret.
  const clean = abridged(oneLine(redact(meaning ?? simplifyHttpError(line), attributes)), LONGEST_LINE);
  if (meaning !== undefined) return clean;
  const hint = HINTS.find(([pattern]) => pattern.test(line))?.[1];
  // A line with a hint is a known message of the agents' library.
  if (hint !== undefined) return `${clean} (${hint})`;
  return HTTP.test(line) ? clean : quotedOutput(clean);
}

/** Returns the exception that terminated the agent. It is not always the last line of the output. */
function uncaughtException(stderr: string): string | undefined {
  const lines = stderr.split(/\r?\n/);
  const start = lines.findLastIndex((line) => line.startsWith('Traceback '));
  if (start === -1) return undefined;
  const end = lines.slice(start + 1).find((line) => /^[A-Za-z]/.test(line));
  const [exception] = meaningfulLines(end ?? '');
  return exception === undefined ? undefined : `the agent crashed: ${exception}`;
}

function simplifyHttpError(line: string): string {
  const [, host, port, cause, untrusted, silent] = HTTP.exec(line) ?? [];
  if (host === undefined) return line;
  const what = cause ?? (untrusted === undefined ? silent : 'its certificate is not trusted');
  return `${host} port ${port}: ${what?.trim()}`;
}

/** Replaces every secret value of these attributes with `***`. See createRedactor. */
export function redact(text: string, attributes: Readonly<Record<string, string>>): string {
  return createRedactor(secretsAmong(attributes, isSecretName)).redact(text);
}
