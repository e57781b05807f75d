/**
 * The daemon side of `picket notify test`. Every daemon sends its own test, because any node may have to send an alert,
 * and a command in a login shell has a different environment.
 */

import type { TestDelivery } from '#src/api/types/notify.ts';
import type { Methods } from '#src/cluster/reporter/contract.ts';
import { shownDestination } from '#src/config/alert-targets.ts';
import { targetsOf } from '#src/config/alerts.ts';
import type { Alert } from '#src/reporting/alerts/alert.ts';
import { deliver, ping } from '#src/reporting/alerts/channels/deliver.ts';
import type { Delivery } from '#src/reporting/alerts/channels/transport.ts';
import { type Notification, sendNotification, shownTarget } from '#src/reporting/alerts/notifier.ts';
import type { PartContext } from '../part.ts';

export function createNotifyTest({
  config,
  self,
  nodeName,
  ports,
  rpc,
}: PartContext): Pick<Methods<'diagnostics'>, 'notifyTest' | 'notify-test'> {
  return {
    async notifyTest(request) {
      const nodes = config().nodes.map(async ({ id, name }) => {
        const reply = await rpc().ask(id, 'notify-test', request);
        return reply instanceof Error
          ? { node: name, ...reply.absent, deliveries: [] }
          : { node: name, problem: '', deliveries: reply.deliveries };
      });
      return { nodes: await Promise.all(nodes) };
    },
    async 'notify-test'({ name: wanted, events }) {
      const { name: cluster, notify = [] } = config();
      const alert = testAlert(cluster, nodeName(self), ports.clock.wall());
      const alerts = targetsOf(config())
        .filter(({ name }) => wanted === undefined || name === wanted)
        .map((target) =>
          resultOf(
            { name: target.name, kind: target.kind, destination: shownDestination(target) },
            target.kind === 'ping' ? ping(ports, target) : deliver(ports, target, alert),
          ),
        );
      const notifications = (events === true ? notify : []).map((target) =>
        resultOf(
          { name: '<notify>', kind: target.kind, destination: shownTarget(target) },
          sendNotification(ports, target, testNotification(alert)),
        ),
      );
      return { deliveries: await Promise.all([...alerts, ...notifications]) };
    },
  };
}

async function resultOf(
  target: Omit<TestDelivery, 'problem' | 'remedy'>,
  delivery: Delivery,
): Promise<TestDelivery> {
  const failure = await delivery;
  return { ...target, problem: failure?.message ?? '', remedy: failure?.remedy ?? '' };
}

function testAlert(cluster: string, sender: string, at: number): Alert {
  return {
    cluster,
    sender,
    phase: 'test',
    severity: 'ok',
    incident: String(Math.floor(at)),
    since: at,
    at,
    title: `alerts from ${sender} reach you`,
    problems: [],
    notes: ['This is a test that an operator requested. Every node sends one. No action is needed.'],
  };
}

function testNotification({ cluster, sender, at }: Alert): Notification {
  const event = { sequence: 0, at, name: 'notify.test', message: `test notification from ${sender}` };
  return { cluster, sender, teller: sender, dropped: 0, event, severity: 'info', conditions: [] };
}
