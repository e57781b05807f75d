/** The first question of every login: which versions and kinds of authentication a BMC has (IPMI 2.0, 22.13). */
import { APP, THIS_CHANNEL } from './commands.ts';
import { foreign, type Login, type NotOpened, unanswered } from './login-result.ts';
import { decodeResponse, encodeRequest, hex, type Request, type Response } from './message.ts';
import { SESSIONLESS } from './rmcp.ts';

export interface Capabilities {
  readonly kind: 'capabilities';
  readonly v20: boolean;
  /** Authentication types of IPMI 1.5, a bit each. */
  readonly authTypes: number;
  /** Whether every message of an IPMI 1.5 session is authenticated, and not only the login. */
  readonly signsAll: boolean;
}

const ABOUT_V20 = 0x80;
/** Bits that say that authentication is off for all messages, or for those that a user may send. */
const UNSIGNED = 0x18;

/**
 * Asks twice at most, with a wait each. `aboutV20`: the first time also for IPMI 2.0, which an older BMC refuses or
 * ignores.
 */
export async function askCapabilities(login: Login, aboutV20: boolean): Promise<Capabilities | NotOpened> {
  const { link, level, wait } = login;
  const question = (channel: number): Request => ({ netFn: APP, command: 0x38, data: [channel, level] });
  const plain = question(THIS_CHANNEL);
  const first = aboutV20 ? question(ABOUT_V20 | THIS_CHANNEL) : plain;
  const ask = (questions: readonly Request[], counts: (response: Response) => boolean) =>
    link.ask(
      () => {
        for (const one of questions)
          link.send(SESSIONLESS.wrap({ sequence: 0, message: encodeRequest(one, 0) }));
      },
      (packet) => {
        const heard = SESSIONLESS.unwrap(packet);
        const response = heard && decodeResponse(heard.message, plain, 0);
        return response && counts(response) ? response : undefined;
      },
      wait,
    );
  const answer = await ask([first], () => true);
  // After silence the first question goes along: a BMC that is just coming back must not be taken for an old one.
  const questions = answer === undefined && aboutV20 ? [first, plain] : [plain];
  const last = answer?.code === 0 ? answer : ((await ask(questions, ({ code }) => code === 0)) ?? answer);
  if (last === undefined) return unanswered(link, { kind: 'silent' });
  if (last.code !== 0 || last.data.length < 4)
    return foreign(`does not tell its capabilities: completion code ${hex(last.code)}`);
  const types = last.data.readUInt8(1);
  return {
    kind: 'capabilities',
    v20: (types & ABOUT_V20) !== 0,
    authTypes: types & ~ABOUT_V20,
    signsAll: (last.data.readUInt8(2) & UNSIGNED) === 0,
  };
}
