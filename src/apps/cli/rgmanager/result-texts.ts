/** clusvcadm's message and exit code for each result, as in rgmanager, including its misspellings. */
import type { ResultCode } from '#src/api/types/result-code.ts';

export interface ResultText {
  readonly text: string;
  readonly exit: number;
}

const TEXTS: Readonly<Record<ResultCode, ResultText>> = {
  SUCCESS: { text: 'Success', exit: 0 },
  FAIL: { text: 'Failure', exit: 255 },
  ABORT: { text: 'Aborted; service failed', exit: 254 },
  NOSERVICE: { text: 'Service does not exist', exit: 252 },
  AGAIN: { text: 'Temporary failure; try again', exit: 250 },
  DEPEND: { text: 'Operation violates dependency rule', exit: 249 },
  INVAL: { text: 'Invalid operation for resource', exit: 248 },
  QUORUM: { text: 'Operation requires quorum', exit: 247 },
  RUN: { text: 'Service is already running', exit: 0 },
  FROZEN: { text: 'Failure: Service is frozen', exit: 245 },
  NODE: { text: 'Target node dead / nonexistent', exit: 244 },
  FENCE: { text: 'Fencing operation pending; try again later', exit: 243 },
  DOMAIN: { text: 'Service not runnable', exit: 241 },
  EXCL: { text: 'Service not runnable: cannot run exclusive', exit: 240 },
  RELO: { text: 'Failed; service running on original owner', exit: 239 },
  PERM: { text: 'Permissing denied', exit: 238 },
};

export function resultText(code: ResultCode): ResultText {
  // A newer daemon may return additional codes.
  return TEXTS[code] ?? { text: 'Unknown', exit: 255 };
}
