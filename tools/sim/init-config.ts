/** Generates the reference pair's cluster.xml with the code of `picket init`, which src/sim may not import. */
import { clusterText } from '#src/admin/setup/cluster-text.ts';
import type { PduAnswers } from '#src/admin/setup/node-fencing.ts';
import { guestsXml, NODES, type Wiring } from '#test/simulator/pair/config.ts';
import { FENCE_PROGRAM } from '#test/simulator/power.ts';

const PDU: PduAnswers = {
  name: 'pdu',
  agent: FENCE_PROGRAM,
  attributes: { outlet: '1/1' },
  secret: undefined,
  isConfigured: false,
};

export function initXml(wiring: Wiring): string {
  const { cable, witness, watchdog, pdu, thirdHost } = wiring;
  const fencesItself = watchdog === 'fallback';
  const methods = [{ agent: FENCE_PROGRAM, attributes: {} }];
  const text = clusterText({
    name: 'pair',
    links: cable ? ['lan', 'cable'] : ['lan'],
    replicationLink: cable ? 'cable' : undefined,
    nodes: (thirdHost ? [...NODES, 3] : NODES).map((id) => ({
      name: `node${id}`,
      ips: [`10.20.0.${id}`, `10.30.0.${id}`],
      bmc: { ip: `10.20.1.${id}`, user: 'picket', password: 'secret', methods },
      outlets: pdu ? [{ pdu: PDU, plug: String(id) }] : [],
      self: fencesItself,
    })),
    ping: witness ? undefined : '10.20.0.254',
    witness: witness ? '10.20.0.250' : undefined,
    watchdog: fencesItself,
    bmcWatchdog: watchdog !== 'none',
  });
  return text.replace(/(<rm\b[^>]*)\/>/, `$1>${guestsXml(wiring)}</rm>`);
}
