/**
 * The page of a service or node: the output of `picket why`, the eligible nodes, and the available actions.
 */
import { viewerCommand } from '#src/agents/vm/viewer-command.ts';
import type { ControlClient } from '#src/api/client.ts';
import { isUnavailable } from '#src/api/client-error.ts';
import type { Explanation } from '#src/api/types/shared-status.ts';
import type { NodeStatus, ServiceStatus, StatusDocument, Why } from '#src/api/types/status.ts';
import { mapTexts, oneLine } from '#src/base/safe-text.ts';
import { missingDetails } from '#src/conditions/incomplete.ts';
import { clockTime, since } from '#src/conditions/times.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { createFiles } from '#src/host/files.ts';
import { hostUri } from '#src/libvirt/host-uri.ts';
import type { AboutView, ChoiceView } from '#src/views/web/model.ts';
import { choice, commandOf, richTextOf } from '#src/views/web/rich-text.ts';
import { resourceTree } from '#src/views/web/services.ts';

/** `known` is the latest status. Rejects with ControlError if the name is unknown or picketd does not respond. */
export async function describeSubject(
  client: ControlClient,
  name: string,
  known: StatusDocument | undefined,
  config: ClusterConfig | undefined,
): Promise<AboutView> {
  const status = known ?? (await client.status());
  const service = status.services.find(({ id }) => id === name);
  const node = status.nodes.find((one) => one.name === name);
  const configured = config?.services.find(({ id }) => id === name);
  const [answers, [places]] = await Promise.all([
    // The actions must remain available while a reporting part is down.
    client.why(name).catch((error: unknown) => {
      if ((service ?? node) && (isUnavailable(error) || missingDetails(status))) return [];
      throw error;
    }),
    service === undefined ? [] : client.explain(name).catch(() => []),
  ]);
  // A service may have the same name as a node.
  const answer = answers.find((one) => one.name === name);
  const about: AboutView = {
    name,
    ...(answer === undefined ? { is: '', because: '', next: [], known: [] } : describeWhy(answer, status.at)),
    rules: places?.rules ?? [],
    places: (places?.nodes ?? []).map(({ node: place, eligible, owner, reasons }) => ({
      node: owner ? `${place} (owner)` : place,
      eligible,
      why: reasons.join(eligible ? ', ' : '; '),
    })),
    choices: [
      ...(service === undefined ? [] : serviceChoices(service, places, status)),
      ...(node === undefined ? [] : nodeChoices(node, status)),
    ],
    viewers: await viewersOf(service, config),
    resources: configured === undefined ? [] : resourceTree(configured, status),
  };
  return mapTexts(about, oneLine);
}

async function viewersOf(
  service: ServiceStatus | undefined,
  config: ClusterConfig | undefined,
): Promise<AboutView['viewers']> {
  if (service === undefined || service.owner === null || config === undefined) return [];
  const { id, owner } = service;
  const here = await hostUri(createFiles());
  return [...guestsOf(config).values()]
    .filter((guest) => guest.service === id)
    .map(({ resource }) => ({ ...commandOf(viewerCommand(resource, owner, here)), on: 'your workstation' }));
}

function describeWhy(
  { is, since: from, because, next, known }: Why,
  now: number,
): Pick<AboutView, 'is' | 'because' | 'next' | 'known'> {
  return {
    is: from === null ? is : `${is} since ${since(from, now)}`,
    because: because.join('; '),
    next: next.map(({ text, steps }) => richTextOf(text, steps)),
    known: known.map(({ at, text }) => ({ time: clockTime(at, now), text })),
  };
}

/** Offers only the actions that apply in the service's current state. */
function serviceChoices(
  { id, state, frozen, owner, partial, hasGuest, displacedFrom, yieldedTo }: ServiceStatus,
  places: Explanation | undefined,
  { nodes }: StatusDocument,
): readonly ChoiceView[] {
  if (frozen) return [choice('Thaw', 'thaw', id)];
  const others = (places?.nodes ?? []).flatMap(({ node, eligible }) =>
    eligible && node !== owner ? [node] : [],
  );
  const isEnabled = state === 'migrating' || state === 'stopping' || yieldedTo !== undefined;
  if (state !== 'started')
    return [
      ...(state === 'migrating' ? [choice('Cancel migration', 'migrate', '--cancel', id)] : []),
      ...(isEnabled ? [] : [choice('Enable', 'enable', id)]),
      ...(state === 'disabled' ? [] : [choice('Disable', 'disable', id)]),
    ];
  const isGuest = hasGuest === true || id.startsWith('vm:');
  const isDrained = nodes.some(({ name, standby }) => name === owner && standby !== undefined);
  const isQueued = isGuest && (isDrained || displacedFrom !== undefined);
  return [
    ...(isQueued ? [choice('Cancel pending migration', 'migrate', '--cancel', id)] : []),
    ...(partial === undefined ? [] : [choice('Repair', 'repair', id)]),
    ...(isGuest ? others.map((node) => choice(`Migrate to ${node}`, 'migrate', id, node)) : []),
    ...others.map((node) =>
      choice(isGuest ? `Stop and move to ${node}` : `Move to ${node}`, 'relocate', id, node),
    ),
    choice('Restart', 'restart', id),
    choice('Freeze', 'freeze', id),
    choice('Disable', 'disable', id),
  ];
}

function nodeChoices(
  { name, standing, standby, reboot, fencing, drill }: NodeStatus,
  { view }: StatusDocument,
): readonly ChoiceView[] {
  const isMember = view?.members.includes(name) === true;
  return [
    ...(standby === undefined && reboot === undefined
      ? isMember
        ? [choice('Standby', 'standby', name), choice('Reboot', 'reboot', name)]
        : []
      : [choice('Online', 'online', name)]),
    ...(fencing === undefined ? [] : [choice('Test fencing', 'fence', name, '--test')]),
    ...(isMember && drill !== undefined ? [choice('Fencing drill', 'drill', name)] : []),
    choice('Fence and reboot', 'fence', name),
    choice('Fence and leave off', 'fence', name, '--off'),
    ...(standing === 'lost' || view === null ? [choice('Confirm down', 'confirm-down', name)] : []),
  ];
}
