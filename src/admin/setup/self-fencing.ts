/** Decides whether nodes get `<method name="self">`, and verifies the result. */

import type { NodeStatus, StatusDocument } from '#src/api/types/status.ts';
import { CliError } from '#src/base/cli-error.ts';
import { type Millis, pause } from '#src/base/ports.ts';
import { REPAIR_WATCHDOG } from '#src/conditions/drill.ts';
import { missingDetails } from '#src/conditions/incomplete.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { createClock } from '#src/host/clock.ts';
import { hasSelfMethod } from './edit-quorum.ts';
import type { SetupHost } from './hosts.ts';
import { checkSelfWatchdog } from './self-watchdog.ts';

const ARMED_WITHIN: Millis = 15_000;
const ONE_LINK = {
  why: 'with only one heartbeat link, a restart of the switch would reset the hosts. Add a direct cable as a second link',
  mayOverride: true,
};

/** Reports the result. `isFenced` returns whether a node has another method. Throws CliError if `isRequested` cannot be met. */
export async function chooseSelfFencing(
  nodes: readonly SetupHost[],
  {
    device,
    isRequested,
    isFenced,
    links,
    hasWitness = true,
  }: {
    readonly device: string;
    readonly isRequested: boolean;
    readonly isFenced: (node: string) => boolean;
    /** The number of heartbeat links. */
    readonly links: number;
    readonly hasWitness?: boolean;
  },
  report: (text: string) => void,
): Promise<boolean> {
  const checks = nodes.map(async ({ name, shell }) => {
    const found = isFenced(name)
      ? ((await checkSelfWatchdog(shell, device)) ?? (links === 1 ? ONE_LINK : undefined))
      : {
          why: 'it has no other fence method. To rely on its watchdog alone, see "Hosts without a BMC" in docs/other-setups.md',
          mayOverride: false,
        };
    return found === undefined || (isRequested && found.mayOverride) ? [] : [{ name, ...found }];
  });
  const unsuitable = (await Promise.all(checks)).flat();
  const causes = [...Map.groupBy(unsuitable, ({ why }) => why)].map(
    ([why, all]) => `  ${all.map(({ name }) => name).join(', ')}: ${why}`,
  );
  if (causes.length === 0) {
    const cost =
      'With self-fencing, the watchdog resets a host that hangs, or that loses contact with the majority.';
    report(isRequested ? cost : `${cost} To decline, use --no-watchdog-fallback.`);
    return true;
  }
  if (isRequested) throw new CliError(['--watchdog-fallback is not possible:', ...causes].join('\n'));
  const override = unsuitable.every(({ mayOverride }) => mayOverride)
    ? ' To accept the risk instead, add --watchdog-fallback.'
    : '';
  const remedy = hasWitness
    ? "run picket witness add with the witness's host"
    : 'add <method name="self"/> with picket config edit';
  for (const line of [
    'Self-fencing is not set up:',
    ...causes,
    `  After a fix, ${remedy} to complete the setup.${override}`,
  ])
    report(line);
  return false;
}

function hasFailedDrill({ watchdog }: NodeStatus): boolean {
  return watchdog?.tested === 'failed';
}

function unarmedText(node: NodeStatus): string {
  return hasFailedDrill(node)
    ? `the watchdog of ${node.name} has failed its drill. To fix this, ${REPAIR_WATCHDOG}. Then run: picket drill ${node.name} --watchdog`
    : `the watchdog of ${node.name} is not armed. For the cause, run there: picket status`;
}

/** Waits until every node with the method has reported an armed watchdog. Returns a message for each that has not. */
export async function unarmedWatchdogs(
  config: ClusterConfig,
  readStatus: () => Promise<StatusDocument>,
): Promise<readonly string[]> {
  const names = config.nodes.filter(hasSelfMethod).map(({ name }) => name);
  const clock = createClock();
  for (const until = clock.now() + ARMED_WITHIN; names.length > 0; await pause(clock, 300)) {
    const status = await readStatus();
    const isLate = clock.now() > until;
    if (isLate && missingDetails(status))
      return ['cannot verify that the watchdogs are armed. For the cause, run: picket status'];
    const unarmed = status.nodes.filter(
      ({ name, watchdog }) => names.includes(name) && watchdog?.armed !== true,
    );
    if (unarmed.every(hasFailedDrill) || isLate) return unarmed.map(unarmedText);
  }
  return [];
}
