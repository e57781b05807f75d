/** The path of picketd's socket, from --socket, PICKET_SOCKET or the default, in that order. */
import { DEFAULT_SOCKET } from '#src/api/client.ts';

export function socketPath(option?: string): string {
  const variable = process.env['PICKET_SOCKET'];
  if (option !== undefined && option !== '') return option;
  return variable !== undefined && variable !== '' ? variable : DEFAULT_SOCKET;
}
