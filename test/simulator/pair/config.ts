/** The cluster.xml of the reference pair, as `picket init` and `picket guest create` write it. */

/** The choices that a buyer has when wiring the pair. */
export interface Wiring {
  /** Without a direct cable, DRBD replicates over the LAN. */
  readonly cable: boolean;
  readonly witness: boolean;
  /** `bmc`: the hosts feed the timers of their BMCs. `fallback`: also self-fencing, which needs a witness. */
  readonly watchdog: 'bmc' | 'none' | 'fallback';
  /** The fallback is as earlier versions of `picket init` wrote it, so the daemon feeds the watchdog itself. */
  readonly withoutLease?: boolean;
  /** Each host has an outlet of a PDU as its second fence method. */
  readonly pdu?: boolean;
  /** The guests alternate between the hosts. */
  readonly guests: number;
  /** One more guest has no DRBD disk, and may run only on node1. */
  readonly pinned?: boolean;
  /** A third host has joined, but has no copies, as during a server replacement. Only the sequences support this. */
  readonly thirdHost?: boolean;
}

export const AS_IN_THE_GUIDE: Wiring = { cable: true, witness: false, watchdog: 'bmc', guests: 2 };
export const RECOMMENDED: Wiring = { ...AS_IN_THE_GUIDE, witness: true, watchdog: 'fallback' };

export const NODES: readonly number[] = [1, 2];
/** The indexes of the links. */
export const LAN = 0;
export const CABLE = 1;
export const GUEST_MIB = 4_096;

const WATCHDOGS: Readonly<Record<Wiring['watchdog'], string>> = {
  bmc: '<bmc_timer/>',
  none: '',
  fallback: '<bmc_timer/><watchdog/><cman no_quorum_policy="stop"/>',
};

const PDU_METHOD = '<method name="pdu"><device name="pdu" outlet="1/1"/></method>';
const PDU_DEVICE = '<fencedevice name="pdu" agent="fence_sim" passwd="outlets"/>';

export function pairXml(wiring: Wiring): string {
  const xml = currentXml(wiring);
  return wiring.withoutLease ? xml.replace('<watchdog/>', '<watchdog timeout="10s"/>') : xml;
}

export function guestsXml({ guests, pinned, thirdHost }: Wiring): string {
  const vm = (name: string): string => `<simguest name="${name}" memory="${GUEST_MIB}" bridge="br${LAN}"/>`;
  const guest = (name: string): string =>
    `<service name="${name}"${thirdHost ? ' nodes="node1 node2"' : ''}><drbd name="${name}" resource="${name}"/>${vm(name)}</service>`;
  return [
    ...Array.from({ length: guests }, (_, index) => guest(`guest${index + 1}`)),
    ...(pinned ? [`<service name="pinned" nodes="node1">${vm('pinned')}</service>`] : []),
  ].join('\n    ');
}

function currentXml(wiring: Wiring): string {
  const { cable, witness, watchdog, pdu } = wiring;
  const node = (id: number): string => `<clusternode name="node${id}" nodeid="${id}">
      <address link="lan" ip="10.20.0.${id}"/>${cable ? `<address link="cable" ip="10.30.0.${id}"/>` : ''}
      <fence>
        <method name="ipmi"><device name="bmc${id}"/></method>${pdu ? PDU_METHOD : ''}${watchdog === 'fallback' ? '<method name="self"/>' : ''}
      </fence>
    </clusternode>`;
  const device = (id: number): string =>
    `<fencedevice name="bmc${id}" agent="fence_sim" passwd="secret${id}"/>`;
  return `<cluster name="pair" config_version="1">
  <heartbeat auth="/etc/picket/key">
    <link name="lan"/>${cable ? '<link name="cable" role="replication"/>' : ''}${witness ? '' : '<ping address="10.20.0.254"/>'}
  </heartbeat>
  ${witness ? '<witness address="10.20.0.250"/>' : ''}${WATCHDOGS[watchdog]}
  <clusternodes>
    ${NODES.map(node).join('\n    ')}
  </clusternodes>
  <fencedevices>${NODES.map(device).join('')}${pdu ? PDU_DEVICE : ''}</fencedevices>
  <rm read_as="picket">
    ${guestsXml(wiring)}
  </rm>
</cluster>
`;
}
