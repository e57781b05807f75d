/** The warnings that only the reporter or a command creates. The core does not load them. */
import { took } from '#src/base/elapsed-time.ts';
import type { Millis } from '#src/base/ports.ts';
import { type Advice, advise, joined } from './advise.ts';
import { failedBackup, interruptedRollback, misconfiguredBackup, overdueBackup } from './backups.ts';
import { allowPort, type BlockedPort, cannotConnect } from './blocked-ports.ts';
import { commonCpuRemedy, lacksFeatures, restartRemedy } from './cpu-text.ts';
import { onlyCopyText, rescueAdvice } from './deleted-image.ts';
import { REPAIR_WATCHDOG } from './drill.ts';
import { by, firstOf } from './format.ts';
import { HOST_FAULTS } from './host-faults.ts';
import { picket } from './picket.ts';
import { APPLY_CHANGE, type FenceDevices } from './remedies.ts';
import { correctFile, correctFileAndRestart, correctPassword, restoreBmcPower } from './reported-remedies.ts';
import { run, whenRepaired } from './step.ts';
import type { Definition, Named, Wording } from './types.ts';
import { causeOnly, type Guest } from './warnings.ts';

/** See RaidFault. */
type RaidArray = Named<'node' | 'name' | 'cause'> & {
  readonly state: 'failed' | 'replace' | 'rebuilding' | 'guest';
  readonly hasFailedMember: boolean;
  readonly percent: number | undefined;
  readonly container: string | undefined;
};

export const REPORTED_WARNINGS = {
  ...HOST_FAULTS,
  'alert.failed': {
    area: 'daemon',
    render: (facts: Named<'node' | 'resource' | 'target' | 'cause' | 'remedy'>) => ({
      summary: `${facts.node} cannot deliver to the alert target ${facts.target}: ${facts.cause}`,
      remedies: [advise`${facts.remedy}, then run: ${run(facts.node, 'picket', 'notify', 'test')}`],
    }),
  },
  'notify.failed': {
    area: 'daemon',
    render: ({ target, cause, dropped }: Named<'target' | 'cause'> & { dropped: number }) => ({
      summary: `cannot notify ${target}: ${cause}; ${dropped} ${dropped === 1 ? 'event was' : 'events were'} not delivered`,
    }),
  },
  'node.unreadable': {
    area: 'daemon',
    render: cannotJoin,
  },
  'node.other-key': {
    area: 'key file',
    render: cannotJoin,
  },
  'fence.device-failed': {
    severity: 'warning',
    area: 'fencing',
    render(
      facts: Named<'node' | 'device' | 'cause' | 'from'> & {
        canTest: boolean;
        distrusted?: boolean | undefined;
        hasView: boolean;
        /** The node sends no heartbeats. */
        isSilent?: boolean;
        /** Every node from which the check fails has lost a network at about the same time. */
        isCutOff?: boolean;
        configFile: string | undefined;
        fence?: FenceDevices | undefined;
      },
    ) {
      const { node, device, cause, from, canTest, hasView } = facts;
      const test = advise`repair the device, then verify it with: ${picket('fence', node, '--test')}`;
      const ifOffline =
        (hasView || facts.isSilent) && facts.distrusted !== true ? [restoreBmcPower(node)] : [];
      const correct = hasView ? correctFile('the fence device') : correctFileAndRestart(facts.configFile);
      return {
        summary: `fence device ${device} of ${node} does not work from ${from}: ${cause}`,
        remedies: facts.isCutOff
          ? [advise`restore the network of ${from} first, because its failure is the likely cause`]
          : [...(canTest ? [test] : ifOffline), ...correctPassword(facts.fence ?? []), correct],
      };
    },
  },
  'fence.recent-false-proof': {
    severity: 'warning',
    area: 'fencing',
    title: ({ node }) => `the services that failed over from ${node} may have run twice`,
    render: ({ node }: Named<'node'>) => ({
      cause: `${node} kept running after a fence or a confirmation that it was off`,
      remedies: [
        advise`check their data, and the fence device or watchdog of ${node}. This warning expires after 24 hours`,
      ],
    }),
  },
  'watchdog.untested': {
    severity: 'warning',
    area: 'fencing',
    render: ({ node }: Named<'node'>) => ({
      summary: `the watchdog of ${node} has not been tested, so the fence method "self" is not used`,
      remedies: [advise`to drain ${node} and test a real reset, run: ${picket('drill', node, '--watchdog')}`],
    }),
  },
  'watchdog.drill-failed': {
    severity: 'warning',
    area: 'fencing',
    render: ({ node, isFenceMethod }: Named<'node'> & { readonly isFenceMethod: boolean }) => ({
      summary: `the watchdog did not reset ${node} in a drill${isFenceMethod ? ', so the fence method "self" is not used' : ''}`,
      remedies: [advise`${REPAIR_WATCHDOG}. Then run: ${picket('drill', node, '--watchdog')}`],
    }),
  },
  'service.frozen': {
    severity: 'warning',
    area: 'services',
    render: ({ ids, who }: Named<'who'> & { ids: readonly string[] }) => ({
      summary: `${ids.join(', ')} ${ids.length === 1 ? 'is' : 'are'} frozen${by(who)}; a frozen service is not monitored, restarted or moved, and may be down`,
      remedies: [
        advise`to resume management, run: ${joined(
          ids.map((id) => advise`${picket('thaw', id)}`),
          '; ',
        )}`,
      ],
    }),
  },
  'power.not-restored': {
    severity: 'warning',
    area: 'fencing',
    title: ({ node }) => `${node} could not be powered on after it was fenced`,
    render: ({ node }: Named<'node' | 'cause'>) => ({
      remedies: [advise`power on ${node} with its BMC or power button`],
    }),
  },
  'node.standby': {
    severity: 'warning',
    area: 'services',
    render: ({ node, who }: Named<'node' | 'who'>) => ({
      summary: `${node} was put in standby${by(who)} and accepts no services, even if another node fails`,
      remedies: [advise`to end the standby, run: ${picket('online', node)}`],
    }),
  },
  'link.port-blocked': {
    area: 'links',
    render: (
      facts: BlockedPort & { user: string; source: string | undefined; firewall: string | undefined },
    ) => ({
      summary: `${cannotConnect(facts)}, which ${facts.user} needs`,
      remedies: [allowPort({ ...facts, node: facts.to, protocol: 'tcp' })],
    }),
  },
  'config.version-differs': {
    area: 'cluster.xml',
    render: ({ node, version, own }: Named<'node'> & { version: number; own: number }) => ({
      summary: `${node} uses cluster.xml version ${version}, but this node uses version ${own}`,
    }),
  },
  'backup.failed': {
    severity: 'warning',
    area: 'guests',
    title: ({ resource, onlyDamage }) =>
      onlyDamage
        ? `a backup in ${resource} is damaged or missing`
        : `a scheduled backup to ${resource} failed`,
    render: failedBackup,
  },
  'backup.misconfigured': {
    severity: 'warning',
    area: 'guests',
    title: ({ node }) => `scheduled backups cannot start on ${node}`,
    render: misconfiguredBackup,
  },
  'backup.overdue': {
    severity: 'warning',
    area: 'guests',
    title: ({ resource }) => `a scheduled backup to ${resource} is overdue`,
    render: overdueBackup,
  },
  'restore.interrupted': {
    severity: 'critical',
    area: 'guests',
    title: ({ resource }) => `guest ${resource} is down, because its rollback was interrupted`,
    impact: () => 'it cannot start and is not backed up',
    render: interruptedRollback,
  },
  'snapshot.failed': {
    severity: 'warning',
    area: 'guests',
    title: ({ resource }) => `the snapshot of ${resource} did not finish`,
    impact: ({ resource }) => `a revert of ${resource} may be impossible`,
    render: ({ resource, error }: Named<'resource' | 'error'>) => ({
      cause: error,
      remedies: [
        advise`to repair it if it is usable, or else to replace it with the present state, run this while all nodes are online: ${picket('guest', 'snapshot', resource)}`,
        advise`to give it up instead, run: ${picket('guest', 'snapshot', resource, '--delete')}`,
      ],
    }),
  },
  'guest.drbd-unused': {
    area: 'guests',
    render: ({ guest, cause, fix }: Guest & Named<'cause' | 'fix'>) => ({
      summary: `${guest} may lose data in a failover: ${cause}. To fix this, ${fix}`,
    }),
  },
  'guest.image-deleted': {
    severity: 'critical',
    area: 'guests',
    title: ({ service }) => `An image of ${service} was deleted; do not stop the guest`,
    render: (facts: Guest & Named<'service' | 'path'>) => ({
      summary: onlyCopyText(facts),
      remedies: [rescueAdvice(facts.guest, facts.service)],
    }),
  },
  'guest.io-fault': {
    severity: 'critical',
    area: 'storage',
    title: ({ node }) => `Disk I/O of guests on ${node} fails or is stalled`,
    render: ({
      node,
      faults,
      limited,
    }: Named<'node'> & {
      faults: readonly string[];
      limited: readonly [guest: string, disk: string] | undefined;
    }) => ({
      cause: firstOf(faults, 5),
      remedies: [
        ...(limited === undefined
          ? []
          : [
              advise`raise the limit, also in the guest's definition if it is set there. To remove it from the running guest, run on ${node}: ${run(node, 'virsh', 'blkdeviotune', ...limited, '--total-bytes-sec', '0', '--live')}`,
            ]),
        advise`check the storage, and the access of ${node} to it. After the repair, restart any guest that no longer writes to its disk`,
      ],
    }),
  },
  'drbd.copies-differ': {
    area: 'storage',
    title: ({ resource }) => `The copies of DRBD ${resource} differ`,
    impact: () =>
      'moves and reboots are refused, because the next resync overwrites these blocks from the Primary',
    render: ({ resource, minor, offset }: Named<'resource'> & { minor: number; offset: number }) => ({
      cause: `the last comparison found a difference at byte ${offset} of /dev/drbd${minor}`,
      remedies: [
        advise`follow "Repair blocks that differ" in docs/disks.md, starting with: ${picket('disk', 'verify', resource)}`,
      ],
    }),
  },
  'drbd.verify-overdue': {
    severity: 'warning',
    area: 'storage',
    title: () => 'The comparison of the DRBD copies is overdue',
    render: ({ resources, error }: { resources: readonly string[]; error: string | undefined }) => ({
      cause: `${firstOf(resources, 5)}: ${error ?? 'no pass has completed in time'}`,
      remedies: [
        advise`check whether the copies can be compared: ${picket('disk', 'verify', '--dry-run')}`,
        ...(error === undefined
          ? [advise`increase verify_interval in <rm>: ${picket('config', 'edit')}`]
          : []),
      ],
    }),
  },
  'guest.port-down': {
    severity: 'critical',
    area: 'guests',
    title: ({ service, node }) => `${service} is disconnected from its bridge on ${node}`,
    render: ({ node, device }: Named<'service' | 'node' | 'device'>) => ({
      cause: `its port ${device} is down`,
      remedies: [advise`enable the port with: ${run(node, 'ip', 'link', 'set', device, 'up')}`],
    }),
  },
  'guest.port-filtered': {
    severity: 'warning',
    area: 'guests',
    title: ({ service, node }) => `A filter on ${node} drops the traffic of ${service}`,
    render: ({ node, device }: Named<'service' | 'node' | 'device'>) => ({
      cause: `the guest keeps sending frames through ${device}, but the bridge does not receive them`,
      remedies: [
        advise`compare the guest's addresses with its <filterref>, and with the rules of ebtables and nft on ${node}`,
        advise`if this is deliberate, add the bridge to skip_network_probes in <rm>, with: ${picket('config', 'edit')}`,
      ],
    }),
  },
  'guest.password-missing': {
    area: 'guests',
    render: ({ guest, node }: Guest) => ({ summary: `${node} lacks the console password of ${guest}` }),
  },
  'guest.autostart': {
    severity: 'warning',
    area: 'guests',
    title: ({ node }) => `libvirt on ${node} would start a managed guest at boot`,
    impact: () => "only Picket's libvirt hook prevents a second copy after a failover",
    render: ({ node, guests }: Named<'node'> & { guests: readonly string[] }) => ({
      cause: `autostart is enabled for ${firstOf(guests, 3)}`,
      remedies: [advise`run on ${node}: ${run(node, 'virsh', 'autostart', '--disable', guests[0] ?? '')}`],
    }),
  },
  'guest.peer-outdated': {
    area: 'guests',
    render: ({ guest, nodes }: Named<'guest'> & { nodes: readonly string[] }) => ({
      summary: `The UEFI variables and TPM state of ${guest} cannot be copied to ${nodes.join(', ')}. Upgrade Picket there`,
    }),
  },
  'legacy.warning': {
    area: 'daemon',
    render: causeOnly,
  },
  'link.tcp-blocked': {
    area: 'links',
    render: (facts: BlockedPort & { firewall: string | undefined }) => ({
      cause: cannotConnect(facts),
      summary: `${cannotConnect(facts)}, which nodes need in order to join or rejoin the cluster`,
      remedies: [allowPort({ ...facts, node: facts.to, protocol: 'tcp', source: 'any' })],
    }),
  },
  'link.udp-rejected': {
    area: 'links',
    render: (facts: BlockedPort & { firewall: string | undefined }) => ({
      summary: `a firewall rejects some heartbeats from ${facts.from} to ${facts.to} on ${facts.port}/udp, which can get a node fenced`,
      remedies: [allowPort({ ...facts, node: facts.to, protocol: 'udp', source: 'any' })],
    }),
  },
  'migration.unreachable': {
    severity: 'warning',
    area: 'guests',
    title: ({ node }) => `Live migration from ${node} would fail`,
    impact: ({ node }) => `${node} cannot be drained, and its shutdown would restart its guests`,
    render: ({ fix }: Named<'node' | 'cause'> & { fix: Advice }) => ({ remedies: [fix] }),
  },
  'migration.unproven': {
    severity: 'warning',
    area: 'guests',
    render: ({ service, target, cause }: Named<'node' | 'service' | 'target' | 'cause'>) => ({
      summary: `the last migration of ${service} to ${target} failed: ${cause}`,
      remedies: [advise`correct the cause, then run: ${picket('move', service, target)}`],
    }),
  },
  'migration.cpu-differs': {
    severity: 'warning',
    area: 'guests',
    title: ({ node }) => `A guest on ${node} cannot migrate live`,
    impact: () => 'the guest can move to that node only with a restart, as in a failover',
    render: (
      facts: Named<'node' | 'target' | 'guest'> & Record<'guests' | 'features', readonly string[]>,
    ) => ({
      cause: `${lacksFeatures(facts.target, facts.features)}, which affects ${firstOf(facts.guests, 3)}`,
      remedies: [commonCpuRemedy(facts.guest), restartRemedy(facts.guests[0] ?? '', facts.target)],
    }),
  },
  'clock.skew': {
    area: 'clocks',
    render({ node, own, ahead }: Named<'node' | 'own'> & { ahead: Millis }) {
      // Either clock may be wrong, and enabling NTP on both nodes is harmless.
      const steps = [own, node].map((on) => run(on, 'timedatectl', 'set-ntp', 'true'));
      return {
        summary: `the clock of ${node} is ${took(Math.abs(ahead))} ${ahead > 0 ? 'ahead of' : 'behind'} ${own}, so their timestamps differ in logs and status`,
        remedies: [{ text: `enable NTP on ${own} and ${node}: timedatectl set-ntp true`, steps }],
      };
    },
  },
  'hardware.raid': {
    severity: 'warning',
    area: 'hardware',
    title: ({ node }) => `${node} has a RAID fault`,
    render(facts: RaidArray) {
      const { node, name, cause, percent } = facts;
      const progress = percent === 0 ? '; the rebuild has started' : `; the rebuild is ${percent}% complete`;
      return {
        cause: `${cause}${percent === undefined ? '' : progress}`,
        remedies: repairArray(facts),
        action: run(node, 'mdadm', '--detail', `/dev/${name}`),
      };
    },
  },
  'hardware.bond': {
    severity: 'warning',
    area: 'hardware',
    title: ({ node }) => `${node} has a degraded network bond`,
    render: ({ node, name }: Named<'node' | 'name' | 'cause'>) => ({
      remedies: [
        advise`check the cable and switch port of ${name}. If the interface is disabled, run on ${node}: ${run(node, 'ip', 'link', 'set', name, 'up')}`,
        ignoreHardware(node, [name]),
      ],
      action: run(node, 'ip', 'link', 'show', name),
    }),
  },
  'hardware.power': {
    severity: 'warning',
    area: 'hardware',
    title: ({ node }) => `${node} has a power supply fault`,
    render: sensorFault('check the power cords and their circuits, and replace any failed power supply'),
  },
  'hardware.fan': {
    severity: 'warning',
    area: 'hardware',
    title: ({ node }) => `${node} has a fan fault`,
    render: sensorFault('reseat or replace the fan'),
  },
  'hardware.temperature': {
    severity: 'warning',
    area: 'hardware',
    title: ({ node }) => `${node} is overheating`,
    render: sensorFault("check the room's cooling, and the server's airflow and fans"),
  },
  'ledger.record-invalid': {
    area: 'disk',
    render: ({ key, field, repair }: Named<'key' | 'field' | 'repair'>) => ({
      summary: `the ledger record ${key} is invalid${field === '' ? '' : ` (field ${field})`}`,
      remedies: [advise`if a newer version of Picket wrote it, upgrade all nodes. Otherwise ${repair}`],
    }),
  },
} as const satisfies Record<string, Definition>;

function cannotJoin({
  sign,
  when,
  how,
}: Named<'node' | 'sign' | 'when'> & { how: Advice | undefined }): Wording {
  const remedy = advise`make sure that ${when}`;
  return { summary: `${sign}, so it cannot join`, remedies: [how ? advise`${remedy}. Run ${how}` : remedy] };
}

function repairArray({ node, name, state, hasFailedMember, container }: RaidArray): readonly Advice[] {
  if (state === 'guest')
    return [
      advise`${name} is built on a volume that may be a guest's disk, and a repair from the host would corrupt that disk. If the array belongs to a guest, run on ${node}: ${whenRepaired('you have verified that the array belongs to a guest', run(node, 'mdadm', '--stop', `/dev/${name}`))}`,
      ignoreHardware(node, [name]),
    ];
  if (state === 'rebuilding')
    return [
      advise`wait for the rebuild. To see its progress, run on ${node}: ${run(node, 'cat', '/proc/mdstat')}`,
    ];
  if (state === 'failed')
    return [
      advise`move the services off ${node} with: ${picket('standby', node)}. Then replace the failed disks, recreate ${name}, and restore its data`,
    ];
  const add = `replace the disk, partition it like the others, and run on ${node}: mdadm /dev/${container ?? name} --add /dev/NEW`;
  // mdadm refuses to remove a disk from an array in a container.
  const remove = run(node, 'mdadm', `/dev/${name}`, '--remove', 'failed');
  return [
    hasFailedMember && container === undefined
      ? advise`run on ${node}: ${remove}. Then ${add}`
      : advise`${add}`,
    ignoreHardware(node, [name]),
  ];
}

function sensorFault(repair: string) {
  return ({ node, names }: Named<'node' | 'cause'> & { names: readonly string[] }): Wording => ({
    remedies: [advise`${repair}`, ignoreHardware(node, names)],
    action: run(node, 'ipmitool', 'sdr', 'elist'),
  });
}

function ignoreHardware(node: string, names: readonly string[]): Advice {
  return advise`if this is intended, add "${names.join(', ')}" to the ignore_hardware attribute of <clusternode name="${node}">, ${APPLY_CHANGE}`;
}
