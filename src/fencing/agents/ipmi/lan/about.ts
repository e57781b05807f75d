/** What a BMC tells of its machine and of the login (IPMI 2.0, 22.14, 22.20, 22.27). */
import { APP, LEVELS } from './commands.ts';
import { type Ask, readSerials } from './inventory.ts';

export interface About {
  readonly guid: string | undefined;
  readonly serials: readonly (string | undefined)[];
  /** Privilege of the session, and the highest that its user may have. */
  readonly granted: string | undefined;
  readonly limit: string | undefined;
}

const GET_SYSTEM_GUID = 0x37;
const GET_SESSION_INFO = 0x3d;
const GET_USER_ACCESS = 0x44;
const THIS_SESSION = 0;

export async function askAbout(ask: Ask): Promise<About> {
  const data = async (command: number, ...given: readonly number[]): Promise<Buffer> => {
    const response = await ask({ netFn: APP, command, data: given });
    return response?.code === 0 ? response.data : Buffer.alloc(0);
  };
  const [, , , user, level, channel] = await data(GET_SESSION_INFO, THIS_SESSION);
  const isKnown = user !== undefined && channel !== undefined;
  const [, , , access] = isKnown ? await data(GET_USER_ACCESS, channel & 0x0f, user & 0x3f) : [];
  const guid = (await data(GET_SYSTEM_GUID)).toString('hex');
  return { guid, serials: await readSerials(ask), granted: privilege(level), limit: privilege(access) };
}

function privilege(byte: number | undefined): string | undefined {
  if (byte === undefined || (byte & 0x0f) === 0) return undefined;
  return LEVELS[byte & 0x0f] ?? 'NO ACCESS';
}
