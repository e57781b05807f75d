/** Witness clients without a network. */
import type { Clock, Datagrams } from '#src/base/ports.ts';
import { createRandom } from '#src/host/random.ts';
import type { StoredVote } from '#src/membership/witness/rule.ts';
import { createWitnessServer, type WitnessServer } from '#src/membership/witness/server.ts';
import { type ClusterKeys, deriveKeys } from '#src/wire/keys.ts';
import { createSealer } from '#src/wire/seal.ts';
import { decodeWitnessAnswer, encodeWitnessRequest } from '#src/wire/witness-codec.ts';
import { votingKey, witnessKeys } from '#src/wire/witness-keys.ts';
import type { WitnessAnswer, WitnessRequest } from '#src/wire/witness-types.ts';
import { SILENT } from '#test/host/silent-log.ts';

export const KEYS = deriveKeys('test', [{ id: 1, secret: new Uint8Array(32).fill(3) }]);

/** A witness that has not granted its vote yet. By default, its disk stores nothing. */
export function witnessServer(
  clock: Clock,
  store: (vote: StoredVote) => Promise<void> = async () => {},
  initial?: StoredVote,
): WitnessServer {
  return createWitnessServer({
    key: votingKey(KEYS),
    random: createRandom(),
    clock,
    log: SILENT,
    initial,
    store,
  });
}

/** Encrypts the requests of a node and decodes the replies. */
export function createAsker(keys: ClusterKeys = KEYS): {
  seal(request: WitnessRequest): Uint8Array;
  open(packet: Uint8Array | undefined): WitnessAnswer | undefined;
} {
  const requests = createSealer(witnessKeys(keys, 'request'), createRandom());
  const answers = createSealer(witnessKeys(keys, 'answer'), createRandom());
  return {
    seal: (request) => requests.seal(encodeWitnessRequest(request)),
    open(packet) {
      const plain = packet === undefined ? undefined : answers.open(packet);
      return plain === undefined ? undefined : decodeWitnessAnswer(plain);
    },
  };
}

/** A connection to an in-process witness. `up` controls whether its replies arrive. */
export function wayTo(server: WitnessServer, up: () => boolean): Datagrams {
  return {
    open: async (local, receive) => ({
      send(packet, to) {
        void server.answer(packet).then((answer) => {
          if (answer !== undefined && up()) receive(answer, to);
        });
      },
      close: () => void local,
    }),
  };
}

/** Delivers all datagrams that have been sent. */
export async function settle(): Promise<void> {
  for (let turn = 0; turn < 5; turn++) await new Promise((next) => setImmediate(next));
}
