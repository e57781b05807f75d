/** The warnings that the core creates: each code with its severity, area, text and remedies. */
import { took } from '#src/base/elapsed-time.ts';
import type { Millis } from '#src/base/ports.ts';
import { type Advice, advise, joined } from './advise.ts';
import { firstOf, listed } from './format.ts';
import { type NetworkFault, networkFault, repairNetwork, skipProbes } from './networks.ts';
import { picket } from './picket.ts';
import {
  APPLY_CHANGE,
  abandonCopies,
  awaitLease,
  freeSpaceAdvice,
  LOST_WITH_WITNESS,
  REPAIR_WITNESS_DISK,
  restoreStorage,
  START_WITNESS,
} from './remedies.ts';
import { hungDisk, slowDisk } from './stalled-disks.ts';
import { run, type Step, whenRepaired } from './step.ts';
import { type Succession, successionCause, successionRemedies } from './succession.ts';
import type { Definition, Named, Wording } from './types.ts';

/** `description` is the sentence of the event `link.fault`. */
type Link = Named<'link' | 'description'>;
type Route = Link & Named<'node' | 'from' | 'to'> & { readonly port: number };
type ConfigFile = Named<'node' | 'path' | 'applied'> & { readonly version: number };
export type Guest = Named<'guest' | 'node'>;
type DeadNetwork = Named<'node'> & NetworkFault & { readonly since: Millis };
type DeadStorage = Named<'node' | 'resource' | 'cause'> & {
  readonly since: Millis;
  /** A node that was fenced when the fault began. */
  readonly failed?: string | undefined;
};
type LockHeld = Named<'service' | 'resource' | 'node' | 'fenced' | 'error'> & {
  readonly hasLease: boolean;
  /** The retries, in ms. Absent if the start blocks instead of failing. */
  readonly schedule?: { readonly interval: number; readonly limit: number };
};

export const WARNINGS = {
  'daemon.restarting': {
    area: 'daemon',
    title: ({ node }) => `picketd keeps restarting on ${node}`,
    render: ({ node, count }: Named<'node'> & { count: number }) => ({
      cause: `it has exited ${count} times`,
      // The whole journal is needed, because the process that kills picketd logs under its own unit.
      remedies: [advise`check the journal on ${node}: ${run(node, 'journalctl', '-n', '200')}`],
    }),
  },
  'daemon.core-only': {
    area: 'daemon',
    title: ({ node }) => `picketd runs only its core on ${node}`,
    impact: () => 'failover and alerts work, but this node has no detailed status, doctor or backup tracking',
    render: ({ node }: Named<'node'>) => ({
      cause: 'it has crashed repeatedly',
      remedies: [
        advise`on ${node}, find the cause with ${run(node, 'journalctl', '-u', 'picket', '-p', 'warning')}, and then run: ${run(node, 'picket', 'restart-daemon')}`,
      ],
    }),
  },
  'reporting.failed': {
    area: 'daemon',
    render: ({ node, feature, cause }: Named<'node' | 'resource' | 'feature' | 'cause'>) => ({
      summary: `${feature} failed on ${node} (${cause}), and is restarted automatically; failover is not affected`,
      remedies: [
        advise`if this recurs, report it with the log of ${node}: ${run(node, 'journalctl', '-u', 'picket', '-p', 'err')}`,
      ],
    }),
  },
  'status.incomplete': {
    area: 'daemon',
    render: ({ node }: Named<'node'>) => ({
      summary: `the detailed status is unavailable on ${node}, so other problems may be missing here`,
      remedies: [
        advise`run picket status on another node, or read the events: ${run(node, 'picket', 'events')}`,
      ],
    }),
  },
  'daemon.not-real-time': {
    severity: 'warning',
    area: 'daemon',
    render: ({ cause }: Named<'cause'>) => ({
      summary: `picketd runs without real-time scheduling, so CPU pressure can get its node fenced (${cause})`,
      remedies: [
        advise`allow real-time scheduling, or set PICKET_REALTIME_PRIORITY=0 in picket.service to accept the risk`,
      ],
    }),
  },
  'daemon.stalled': {
    severity: 'warning',
    area: 'daemon',
    title: ({ node }) => `${node} stalled and has recovered`,
    render: ({ node, ms, deadtime }: Named<'node'> & { ms: Millis; deadtime: Millis }) => ({
      cause: `the host or its daemon was unresponsive for ${took(ms)}; a node can be fenced after ${took(deadtime)} (deadtime)`,
      remedies: [
        advise`if this happens again, check ${node} for high load or swapping, and review deadtime with: ${picket('status', '--timing')}`,
      ],
    }),
  },
  'metrics.bad-address': {
    area: 'daemon',
    render: causeOnly,
  },
  'key.rotation-unfinished': {
    severity: 'warning',
    area: 'key file',
    render: ({ node }: Named<'node'>) => ({
      summary: `a key rotation is unfinished, and ${node} still accepts the old key`,
      remedies: [advise`to finish it, run: ${picket('key', 'rotate')}`],
    }),
  },
  'fence.false-proof': {
    severity: 'critical',
    area: 'fencing',
    title: ({ node }) => `${node} is recorded as off but still sends heartbeats`,
    impact: () => 'its services may have run twice, and no services are started until it is off',
    render: ({ node }: Named<'node' | 'cause'>) => ({
      remedies: [
        advise`reset ${node} manually if fencing fails, and check its fence device or watchdog, and the data of its services`,
      ],
    }),
  },
  'fence.ran-twice': {
    severity: 'critical',
    area: 'fencing',
    title: ({ node }) => `services on ${node} may have run twice`,
    impact: ({ node }) => `the copies on ${node} may be outdated, and can corrupt their data`,
    render: ({ node, by, services }: Named<'node' | 'by'> & { services: readonly string[] }) => ({
      cause: `${by} took over after a false report that ${node} was off, while ${node} kept running ${services.join(', ')}`,
      remedies: [
        advise`power off these guests with virsh destroy, and restart the other services. Then check their data and the fence device of ${node}`,
      ],
    }),
  },
  'fence.recorded-off': {
    severity: 'critical',
    area: 'fencing',
    title: ({ node }) => `${node} is recorded as off but is still running`,
    impact: ({ node }) =>
      `${node} pauses its guests, stops its other services, and cannot rejoin until it reboots`,
    render: ({ node, by, failures }: Named<'node' | 'by'> & { failures: readonly string[] }) => ({
      cause: [`${by} relied on a fence device, a watchdog or an operator to stop it`, ...failures].join('; '),
      remedies: [
        advise`reset ${node} manually if fencing fails. Never resume its guests, because that corrupts their disks`,
      ],
    }),
  },
  'watchdog.blocked': {
    area: 'fencing',
    render: ({ path, timeout, isBmc }: Named<'path' | 'timeout'> & { readonly isBmc: boolean }) => ({
      summary: `${isBmc ? 'the BMC' : 'the driver'} does not accept the feedings of ${path}, so the watchdog may reset this node ${timeout} after the last one`,
      remedies: [
        isBmc
          ? advise`stop the timer from another host with "ipmitool -I lanplus -H BMC -U USER mc watchdog off", and switch to <bmc_timer/>, which never resets a host (docs/other-setups.md)`
          : advise`check dmesg for errors of the watchdog driver`,
      ],
    }),
  },
  'watchdog.bmc-resets': {
    severity: 'warning',
    area: 'fencing',
    render: (_: object) => ({
      summary: 'the BMC timer can still reset this node, because ipmi_watchdog provides its watchdog',
      remedies: [
        advise`remove ipmi_watchdog from /etc/modules-load.d as described under "Convert from ipmi_watchdog" in docs/other-setups.md, and then run ${picket('reboot', '--all')}`,
      ],
    }),
  },
  'watchdog.depends-on-bmc': {
    area: 'fencing',
    render: (_: object) => ({
      summary: 'the fence method "self" cannot be used with ipmi_watchdog, which stops if the BMC restarts',
      remedies: [
        advise`replace ipmi_watchdog with the driver for another watchdog, such as iTCO_wdt, sp5100_tco, or wdat_wdt, and reboot this node with picket reboot NODE (docs/watchdog.md)`,
      ],
    }),
  },
  'watchdog.no-software-reset': {
    severity: 'warning',
    area: 'fencing',
    title: () => 'this node cannot reset itself if its watchdog fails',
    render: (_: Named<'cause'>) => ({
      remedies: [advise`verify that /proc/sysrq-trigger exists, and that picket.service may write to it`],
    }),
  },
  'watchdog.no-keeper': {
    severity: 'warning',
    area: 'fencing',
    title: () => 'the watchdog will reset this node if its daemon fails, even if no other node can take over',
    render: (_: Named<'cause'>) => ({
      remedies: [advise`verify that /run has free space, and that the package is completely installed`],
    }),
  },
  'watchdog.not-armed': {
    area: 'fencing',
    title: () => 'the watchdog is not armed',
    render: (_: Named<'cause'>) => ({}),
  },
  'watchdog.plain-file': {
    area: 'fencing',
    render: (_: object) => ({ summary: 'the watchdog is a regular file, so it cannot reset this node' }),
  },
  'watchdog.slow': {
    severity: 'warning',
    area: 'fencing',
    render: ({ duration }: Named<'duration'>) => ({
      summary: `the BMC timer is slow: a feeding took ${duration}, so the peer waits for the full fence delay if this node fails`,
      remedies: [
        advise`check dmesg for IPMI errors and reduce local BMC polling, or use another watchdog device`,
      ],
    }),
  },
  'watchdog.pretimeout': {
    severity: 'warning',
    area: 'fencing',
    render: ({ time }: Named<'time'>) => ({
      summary: `the watchdog's pretimeout can panic this host ${time} before the timeout`,
      remedies: [
        advise`set the driver's option pretimeout=0 in /etc/modprobe.d, and reboot this node with picket reboot NODE`,
      ],
    }),
  },
  'watchdog.softdog': {
    severity: 'warning',
    area: 'fencing',
    render: (_: object) => ({
      summary: 'the watchdog is softdog, which fails together with the kernel',
      remedies: [
        advise`replace softdog in /etc/modules-load.d with the chipset's driver, such as iTCO_wdt, sp5100_tco, or wdat_wdt, and reboot this node with picket reboot NODE`,
      ],
    }),
  },
  'watchdog.stops-on-crash': {
    area: 'fencing',
    render: (_: object) => ({
      summary: 'the fence method "self" cannot be used, because the watchdog stops if picketd crashes',
      remedies: [advise`use a watchdog that lists MAGICCLOSE in wdctl, or load its driver with nowayout=1`],
    }),
  },
  'watchdog.timer-in-use': {
    severity: 'warning',
    area: 'fencing',
    render: (_: object) => ({
      summary:
        'another program or the firmware uses the BMC timer as a watchdog, so a crash of this node is detected only after deadtime',
      remedies: [
        advise`stop that program (such as bmc-watchdog, or systemd with ipmi_watchdog), or disable the OS watchdog in the firmware settings; Picket uses the timer a minute after it has stopped`,
      ],
    }),
  },
  'watchdog.timer-not-fed': {
    severity: 'warning',
    area: 'fencing',
    render: ({ cause, isMissing }: Named<'cause'> & { readonly isMissing: boolean }) => ({
      summary: `cannot feed the BMC timer, so a crash of this node is detected only after deadtime: ${cause}`,
      remedies: [
        isMissing
          ? advise`load the drivers with "modprobe -a ipmi_si ipmi_devintf", and list them in /etc/modules-load.d (docs/watchdog.md)`
          : advise`check dmesg for IPMI errors, and restart the BMC if this continues; the host keeps running`,
      ],
    }),
  },
  'watchdog.timeout-differs': {
    area: 'fencing',
    render: ({ active, configured }: Named<'active' | 'configured'>) => ({
      summary: `the watchdog timeout is ${active}, not the configured ${configured}; the new timeout applies after a reboot`,
    }),
  },
  'disk.low': {
    area: 'disk',
    render: ({ node, path, isFull, find }: Named<'node' | 'path'> & { isFull: boolean; find: Step }) => ({
      summary: `the disk that holds ${path} is ${isFull ? `full, so services may fail to start on ${node}` : `nearly full on ${node}`}`,
      remedies: [
        advise`free up disk space. To list the largest files (often service logs), run on ${node}: ${{ ...find, on: node }}`,
      ],
    }),
  },
  'ledger.damaged': {
    area: 'disk',
    render: causeOnly,
  },
  'ledger.write-failed': {
    area: 'disk',
    title: ({ node }) => `${node} cannot write the cluster state to disk`,
    render: ({ node }: Named<'node' | 'cause'>) => ({ remedies: [freeSpaceAdvice(node)] }),
  },
  'journal.write-failed': {
    area: 'disk',
    title: () => 'cannot record resource operations on disk',
    impact: ({ node = 'this node' }) => `no services start on ${node}`,
    render: (_: Named<'cause'>) => ({}),
  },
  'drbd.resume-failed': {
    area: 'storage',
    render: ({ node, resource, proof, cause }: Named<'node' | 'resource' | 'proof' | 'cause'>) => ({
      summary: `DRBD ${resource} is still suspended although ${proof}: ${cause}. Correct the error, then run: drbdadm resume-io ${resource}`,
      action: run(node, 'drbdadm', 'resume-io', resource),
    }),
  },
  'drbd.handler-failed': {
    area: 'storage',
    render: ({ node, resource }: Named<'node' | 'resource'>) => ({
      summary: `DRBD's fence-peer handler did not contact picketd for ${resource} on ${node}, so ${node} cannot promote ${resource} without its peer`,
      remedies: [
        advise`check the handler's path and SELinux with ${picket('doctor')}, and correct the fault`,
      ],
    }),
  },
  'drbd.copy-unusable': {
    area: 'storage',
    render({
      service,
      node,
      resource,
      cause,
      fault,
      isHeld,
      blockedPeer: peer,
      unfenceable,
    }: Named<'service' | 'node' | 'resource' | 'cause'> & {
      fault: 'diskless' | 'disconnected' | 'resyncing' | 'missing';
      isHeld?: true;
      blockedPeer?: string | undefined;
      unfenceable?: readonly string[];
    }) {
      const adjust = run(node, 'drbdadm', 'adjust', resource);
      const lastResort = (off: string, on: string) =>
        abandonCopies('that is not possible', off, on, unfenceable?.includes(off));
      const remedies = {
        diskless: [
          advise`repair the disk of ${node}, then run there: ${whenRepaired('the disk works again', adjust)}`,
          advise`replace the disk, then run: ${whenRepaired('the disk is replaced', picket('node', 'rebuild', node))}`,
          ...(peer === undefined ? [] : lastResort(node, peer)),
        ],
        disconnected: [
          advise`check the replication link and the firewalls, then run on both nodes: ${adjust}`,
          ...(peer === undefined ? [] : lastResort(peer, node)),
        ],
        resyncing: [],
        missing: [
          advise`picket-rebuild@${node}.service creates the copy when ${node} has rejoined. If it does not, run: ${whenRepaired(`${node} has rejoined`, picket('node', 'rebuild', node))}`,
        ],
      };
      // The agent's reason for a missing disk already ends with a remedy.
      const reason = fault === 'diskless' && !isHeld ? `DRBD ${resource} is Diskless` : cause;
      return {
        summary: `${service} has no usable copy on ${node}: ${reason}`,
        cause: reason,
        remedies: isHeld
          ? [
              advise`release the disk on ${node}, then run there: ${whenRepaired('the disk is released', adjust)}`,
            ]
          : remedies[fault],
      };
    },
  },
  'drbd.disk-hung': {
    severity: 'critical',
    area: 'storage',
    render: hungDisk,
  },
  'drbd.disk-slow': {
    area: 'storage',
    render: slowDisk,
  },
  'drbd.split-brain': {
    area: 'storage',
    render({
      resource,
      cause,
      kept,
      lost,
      isDecided,
    }: Named<'resource' | 'cause' | 'kept' | 'lost'> & { isDecided: boolean }) {
      const drbdadm = (node: string, ...args: readonly string[]): Step =>
        run(node, 'drbdadm', ...args, resource);
      const discard = advise`${drbdadm(lost, 'secondary')}; ${drbdadm(lost, 'disconnect')}; ${drbdadm(lost, 'connect', '--discard-my-data')}`;
      // Unlike `connect`, `adjust` also succeeds on a node that is already trying to connect.
      const reconnect = advise`${drbdadm(kept, 'adjust')}`;
      const summary = `DRBD ${resource} has a split brain and is not replicated: ${cause}`;
      const resolve = (...options: readonly string[]): Step =>
        picket('drbd', 'resolve', resource, ...options);
      if (isDecided)
        return {
          summary,
          remedies: [
            advise`to discard the copy on ${lost}, run: ${resolve('--discard', lost)}`,
            advise`run on ${lost}: ${discard}. Then run on ${kept}: ${reconnect}`,
          ],
        };
      // The drbdadm commands are not offered as steps, because the operator must choose the nodes.
      return {
        summary: `${summary}. No service starts on either copy`,
        remedies: [
          advise`to compare the copies and discard one, run: ${resolve()}`,
          advise`decide which copy to keep, and run on the other node: ${discard.text}. Then run on the node that you keep: ${reconnect.text}`,
        ],
      };
    },
  },
  'lockspace.manager-failed': {
    area: 'storage',
    title: () => 'cannot set up the lock manager',
    render: (_: Named<'cause'>) => ({}),
  },
  'resource.degraded': {
    area: 'services',
    render: ({
      service,
      resource,
      cause,
      progress,
    }: Named<'service' | 'resource' | 'cause'> & { progress?: string | undefined }) => ({
      summary: `${resource === service ? resource : `${resource} of ${service}`} is degraded: ${cause}${progress === undefined ? '' : ` (${progress})`}`,
    }),
  },
  'resource.not-ready': {
    area: 'services',
    title: ({ service, resource, node = 'this node' }) =>
      `${resource === service ? resource : `${resource} of ${service}`} is not ready on ${node}`,
    render: (_: Named<'service' | 'resource' | 'cause'>) => ({}),
  },
  'service.host-unfit': {
    area: 'services',
    render: ({ service, cause }: Named<'service' | 'cause'>) => ({ summary: `${service}: ${cause}` }),
  },
  'service.requirement-missing': {
    area: 'services',
    render: ({ services, node, cause, fix }: Named<'services' | 'node' | 'cause'> & { fix: Advice }) => ({
      summary: `${services} cannot start on ${node}: ${cause}`,
      remedies: [fix],
    }),
  },
  'service.stop-failed': {
    area: 'services',
    title: ({ service }) => `${service} could not be stopped after quorum was lost`,
    impact: ({ node = 'this node' }) => `it may still be running on ${node}`,
    render: (_: Named<'service' | 'cause'>) => ({}),
  },
  'link.no-carrier': {
    area: 'links',
    render({ description, host, address }: Link & Named<'host' | 'address'>) {
      const part = `the cable and the switch port of ${host}`;
      const check = whenRepaired(
        `you have checked ${part}`,
        run(host, 'ip', 'address', 'show', 'to', address),
      );
      return {
        summary: description,
        remedies: [
          advise`check ${part}, then verify that this command shows "state UP" on ${host}: ${check}`,
        ],
      };
    },
  },
  'link.one-way': {
    area: 'links',
    render: blockedLink,
  },
  'link.mtu': {
    area: 'links',
    // 1472 bytes is the largest ping payload that fits into a packet of 1500 bytes.
    render: (facts: Route) => pingLink(facts, 'the MTU of the switch', ['-M', 'do', '-s', '1472']),
  },
  'link.unbound': {
    area: 'links',
    render: ({ description, node }: Link & Named<'node'>) => ({
      summary: description,
      remedies: [advise`check the addresses on ${node}: ${run(node, 'ip', '-brief', 'address')}`],
    }),
  },
  'link.down': {
    area: 'links',
    render: blockedLink,
  },
  'witness.unreachable': {
    area: 'quorum',
    render: ({ address, ...use }: Named<'address'> & WitnessUse) => ({
      summary: `the witness (${address}) does not respond, so ${withoutWitness(use)}`,
      remedies: [START_WITNESS],
    }),
  },
  'witness.cannot-store': {
    severity: 'warning',
    area: 'quorum',
    render: ({ address, cause, ...use }: Named<'address' | 'cause'> & WitnessUse) => ({
      summary: `the witness (${address}) cannot store its vote (${cause}), so ${withoutWitness(use)}`,
      remedies: [REPAIR_WITNESS_DISK],
    }),
  },
  'quorum.waived': {
    severity: 'warning',
    area: 'quorum',
    render: ({ nodes, survivors }: { nodes: readonly string[]; survivors: readonly string[] }) => ({
      summary: `the votes of ${listed(nodes)} are waived, and a node that boots without reaching ${listed(survivors)} could start the same services`,
      remedies: [
        advise`power on ${listed(nodes)} only while Picket runs on ${listed(survivors)} and the network between them works`,
      ],
    }),
  },
  'witness.waived': {
    severity: 'warning',
    area: 'quorum',
    render: ({ node, survivor }: Named<'node'> & { survivor: string }) => ({
      summary: `${node} must stay disconnected from power until ${survivor} has the witness's vote, or it could start the same services`,
      remedies: [
        advise`repair the witness (${LOST_WITH_WITNESS})`,
        advise`power on ${node} only while ${survivor} is running and the network between them works`,
      ],
    }),
  },
  'ping.failed': {
    area: 'quorum',
    render: ({ target, canPing }: Named<'target'> & { canPing: boolean }) => ({
      summary: canPing
        ? `ping target ${target} does not respond`
        : `cannot run ping, so ping target ${target} is ignored. Check that iputils-ping is installed`,
    }),
  },
  'config.behind': {
    area: 'cluster.xml',
    render: causeOnly,
  },
  'config.write-failed': {
    area: 'cluster.xml',
    render: causeOnly,
  },
  'config.file-invalid': {
    area: 'cluster.xml',
    render: ({ node, path, applied, cause }: Named<'node' | 'path' | 'applied' | 'cause'>) => ({
      summary: `${path} on ${node} is ignored, and ${applied} remains active: ${cause}`,
      remedies: [advise`correct the file`, restore(node)],
    }),
  },
  'config.file-newer': {
    area: 'cluster.xml',
    /** `isLoaded`: the daemon was started with this file, so another restart would change nothing. */
    render({
      node,
      path,
      applied,
      version,
      hasView,
      isLoaded,
      succession,
      command = ['config', 'apply', path],
    }: ConfigFile & {
      hasView: boolean;
      isLoaded?: boolean;
      succession?: Succession | undefined;
      command?: readonly string[] | undefined;
    }) {
      const summary = `${path} on ${node} has version ${version}, but ${applied} is active`;
      if (succession !== undefined)
        return {
          summary: `${summary}: ${successionCause(succession)}`,
          remedies: successionRemedies(succession),
        };
      const apply = run(node, 'picket', ...command);
      const settings = 'its nodes, links, timings and fence device passwords';
      const now = isLoaded
        ? advise`${settings} are already in use`
        : advise`to apply ${settings} now, run: ${run(node, 'picket', 'restart-daemon')}`;
      if (!hasView)
        return {
          summary: `${summary} until the cluster has formed again`,
          remedies: [
            advise`${now}. When the cluster has formed, apply the rest with: ${whenRepaired('the cluster has formed again', apply)}`,
          ],
        };
      // The edit may be incomplete, so the operator should review the changes before choosing.
      return {
        summary,
        remedies: [
          advise`to apply the file, run on ${node}: ${whenRepaired('its changes are complete', apply)}`,
          restore(node),
        ],
        action: run(node, 'picket', 'config', 'diff', path),
      };
    },
  },
  'config.restart-pending': {
    area: 'cluster.xml',
    render: ({ node, applied }: Named<'node' | 'applied'>) => ({
      summary: `picketd on ${node} runs with startup settings that differ from the active ${applied}`,
      remedies: [advise`run on ${node}: ${run(node, 'picket', 'restart-daemon')}`],
    }),
  },
  'config.file-older': {
    area: 'cluster.xml',
    render: ({ node, path, applied, version }: ConfigFile) => ({
      summary: `${path} on ${node} is outdated: it has version ${version}, but ${applied} is active`,
      remedies: [restore(node)],
    }),
  },
  'config.file-differs': {
    area: 'cluster.xml',
    render({ node, path, applied, digest }: Named<'node' | 'path' | 'applied' | 'digest'>) {
      const apply = whenRepaired('this is the correct file', run(node, 'picket', 'config', 'apply', path));
      const diff = run(node, 'picket', 'config', 'diff', path);
      return {
        summary: `${path} on ${node} (${digest}) differs from the active ${applied}`,
        remedies: [
          advise`${restore(node)} (to review the changes first: ${diff})`,
          advise`to apply the file, run on ${node}: ${apply}`,
        ],
        action: diff,
      };
    },
  },
  'guest.host-unfit': {
    area: 'guests',
    render: ({
      guest,
      node,
      cause,
      fix,
      canStart,
    }: Guest & Named<'cause' | 'fix'> & { canStart: boolean }) => ({
      summary: `${guest} ${canStart ? 'would lose state' : 'cannot start'} on ${node}: ${cause}${fix === '' ? '' : `. To fix this, ${fix}`}`,
    }),
  },
  'storage.low': {
    area: 'storage',
    render: ({ path, isFull }: Named<'path'> & { isFull: boolean }) => ({
      summary: `${path} is ${isFull ? 'full' : 'nearly full'}, and a guest pauses when its image cannot grow`,
      remedies: [advise`free up space on that file system, or extend it`],
    }),
  },
  'storage.unavailable': {
    area: 'storage',
    title: ({ node }) => `Guest storage is unavailable on ${node}`,
    impact: ({ node }) => `its guests cannot start on ${node} or migrate there`,
    render: ({ node, failed }: DeadStorage) => ({ remedies: [...awaitLease(failed), restoreStorage(node)] }),
  },
  'guest.storage-full': {
    severity: 'critical',
    area: 'storage',
    title: ({ resource, node }) => `The storage of ${resource} on ${node} is full`,
    render: ({
      node,
      images,
    }: Named<'service' | 'resource' | 'node' | 'cause'> & { images: readonly string[] }) => ({
      remedies: [
        images.length === 0
          ? advise`extend the volume or the pool that holds the disk`
          : advise`free up space on the file system of the image, or extend it. To show its usage, run on ${node}: ${run(node, 'df', '-h', ...images)}`,
      ],
    }),
  },
  'guest.stalled': {
    severity: 'critical',
    area: 'storage',
    title: ({ node }) => `Guests on ${node} are stalled by their storage`,
    render: ({
      node,
      cause,
      guests,
      survivor,
      failed,
    }: DeadStorage & { guests: readonly string[]; survivor: string | undefined }) => ({
      cause: `${cause}, which affects ${firstOf(guests, 5)}`,
      remedies: [
        ...awaitLease(failed),
        restoreStorage(node),
        // A guest can neither migrate nor stop reliably while its disks hang.
        ...(survivor === undefined || failed !== undefined
          ? []
          : [
              advise`restart the guests on ${survivor} by fencing ${node}, which also interrupts its other services: ${{ ...picket('fence', node), on: survivor }}`,
            ]),
      ],
    }),
  },
  'network.down': {
    area: 'guests',
    title: ({ node }) => `A guest network is down on ${node}`,
    impact: ({ node }) => `its guests cannot migrate to ${node}, and would be unreachable after a failover`,
    render: (facts: DeadNetwork) => ({
      cause: networkFault(facts),
      remedies: [repairNetwork(facts.node, facts), ...skipProbes(facts)],
    }),
  },
  'network.unknown': {
    area: 'guests',
    title: ({ node }) => `Cannot list the network interfaces of ${node}`,
    impact: () => 'a lost uplink, carrier or bond member is not detected',
    render: ({ node }: Named<'node'>) => ({
      remedies: [
        advise`verify that iproute2 is installed, and that this command works on ${node}: ${run(node, 'ip', '-json', '-details', 'address')}`,
      ],
    }),
  },
  'network.doubtful': {
    area: 'guests',
    title: ({ node }) => `A guest network may be down on ${node}`,
    impact: ({ node }) =>
      `guests may be unreachable on ${node}, and migrate there only if you name it as the target`,
    render: (facts: DeadNetwork) => ({
      cause: networkFault(facts),
      remedies: [repairNetwork(facts.node, facts), ...skipProbes(facts)],
    }),
  },
  'guest.cut-off': {
    severity: 'critical',
    area: 'guests',
    title: ({ node }) => `Guests on ${node} are cut off from their network`,
    render: (facts: DeadNetwork & { guests: readonly string[]; migrates: boolean }) => ({
      cause: `${networkFault(facts)}, which affects ${firstOf(facts.guests, 3)}`,
      remedies: [
        repairNetwork(facts.node, facts),
        facts.migrates
          ? advise`wait for the live migration, which requires a node whose uplink is stable: ${picket('explain', facts.guests[0] ?? '')}`
          : advise`move the guests with: ${picket('standby', facts.node)}`,
        ...(facts.migrates
          ? []
          : [
              advise`to migrate guests automatically, set <rm on_network_loss="migrate"> in cluster.xml, ${APPLY_CHANGE}`,
            ]),
        ...skipProbes(facts),
      ],
    }),
  },
  'guest.detached': {
    severity: 'critical',
    area: 'guests',
    title: ({ service, node }) => `${service} is disconnected from its bridge on ${node}`,
    render: ({ service, node, bridge, cause }: Named<'service' | 'node' | 'bridge' | 'cause'>) => ({
      cause: `its port was not attached to ${bridge} again: ${cause}`,
      remedies: [
        advise`correct the cause on ${node}`,
        advise`let libvirt create a new port, with: ${picket('migrate', service)}`,
      ],
    }),
  },
  'guest.unresponsive': {
    severity: 'warning',
    area: 'guests',
    title: ({ resource, node }) => `${resource} does not respond on ${node}`,
    render: ({ service }: Named<'service' | 'resource' | 'node' | 'cause'>) => ({
      remedies: [
        advise`check the guest's console, and the service or agent that should respond`,
        advise`if the alive attribute is wrong, correct it in cluster.xml, ${APPLY_CHANGE}`,
        advise`to suspend monitoring while you work on the guest, run: ${picket('freeze', service)}`,
      ],
    }),
  },
  'guest.lock-held': {
    severity: 'critical',
    area: 'guests',
    title: ({ service, node }) => `${service} is waiting for a disk lock on ${node}`,
    render({ fenced, error, hasLease, schedule }: LockHeld) {
      const rule = hasLease
        ? 'a file server keeps the locks of a failed client until its lease expires, typically after 90 s with NFSv4'
        : 'an NFSv3 server keeps the locks of a failed client until that client boots again';
      const retries =
        schedule === undefined
          ? ''
          : `. The start is retried every ${schedule.interval / 1_000} s for up to ${schedule.limit / 60_000} min`;
      return {
        cause: `${error}. ${fenced} was fenced, and ${rule}${retries}`,
        remedies: [
          hasLease ? advise`wait for the lease to expire` : advise`power on ${fenced}`,
          advise`release the locks of ${fenced} on the file server`,
        ],
      };
    },
  },
  'guest.managed-save': {
    area: 'guests',
    render: ({ guest, node }: Guest) => ({
      summary: `${guest} has a managed save image on ${node}, which Picket never resumes. To discard it, run: virsh managedsave-remove ${guest}`,
      action: run(node, 'virsh', 'managedsave-remove', guest),
    }),
  },
  'guest.file-outdated': {
    area: 'guests',
    render: ({ guest, path }: Named<'guest' | 'path'>) => ({
      summary: `${path} names outdated disk images, so Picket starts ${guest} from the current ones instead. Update the file to match: virsh domblklist ${guest}`,
    }),
  },
  'guest.disk-transient': {
    severity: 'error',
    area: 'guests',
    render: ({ guest, disk, path }: Named<'guest' | 'disk'> & { path: string | undefined }) => ({
      summary: `Disk ${disk} of ${guest} is not in its definition, and will be missing after a failover or restart. Detach the disk, or add it ${path === undefined ? `with: virsh edit ${guest}` : `to ${path}`}`,
    }),
  },
  'disk.conflict': {
    severity: 'critical',
    area: 'storage',
    title: ({ resource }) => `Disk ${resource} has two users`,
    impact: () => 'two writers corrupt the disk, so Picket starts neither while the other is using it',
    render: ({ stops, fix }: Named<'resource' | 'cause' | 'fix'> & { stops: readonly Step[] }) => ({
      remedies: [
        stops.length === 0
          ? advise`${fix}`
          : advise`stop the one that does not own the disk immediately (${joined(
              stops.map((step) => advise`${step}`),
              ' or ',
            )}), and check the file systems on it. Then ${fix}`,
      ],
    }),
  },
  'guest.disk-reverted': {
    severity: 'error',
    area: 'guests',
    render: ({ guest, disk, image }: Named<'guest' | 'disk' | 'image'>) => ({
      summary: `Disk ${disk} of ${guest} was switched back to an earlier image, which may lack the latest writes. Unless that is intended, switch it to ${image} before the guest starts: picket guest edit ${guest}`,
    }),
  },
  'guest.conflict': {
    area: 'guests',
    render: ({ guest, node, path }: Guest & Named<'path'>) => ({
      summary: `A conflicting definition of ${guest} was not adopted, and is saved on ${node} as ${path}. Repeat the changes that you need with picket guest edit ${guest}, then delete that file`,
    }),
  },
  'guest.sync-failed': {
    area: 'guests',
    render: ({ guest, node, cause }: Guest & Named<'cause'>) => ({
      summary: `${guest} on ${node}: ${cause}`,
    }),
  },
} as const satisfies Record<string, Definition>;

type WitnessUse = { isSuspended?: boolean; isSpare?: boolean };

function withoutWitness({ isSuspended, isSpare }: WitnessUse): string {
  if (isSpare) return 'it could not vote after a node is added or removed. The current nodes do not need it';
  return isSuspended
    ? 'the two-node rule applies, and no node can fence itself. Without a PDU, a pulled power cord now needs an operator'
    : 'it cannot vote if the nodes lose contact';
}

export function causeOnly({ cause }: Named<'cause'>): Wording {
  return { summary: cause };
}

function restore(node: string): Advice {
  return advise`to replace the file with the active version, run on ${node}: ${run(node, 'picket', 'config', 'restore', '--file')}`;
}

function blockedLink(facts: Route): Wording {
  const firewalls = `the firewalls on both nodes allow ${facts.port}/udp`;
  return pingLink(facts, `the switch, that ${firewalls}, and that no other machine has their addresses`, []);
}

function pingLink({ description, node, from, to }: Route, part: string, options: readonly string[]): Wording {
  const ping = whenRepaired(
    `you have checked ${part}`,
    run(node, 'ping', '-c', '3', ...options, '-I', from, to),
  );
  return {
    summary: description,
    remedies: [advise`check ${part}, then test the link on ${node}: ${ping}`],
  };
}
