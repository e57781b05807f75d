/** One service: its state, resources, addresses, disks, eligible nodes and events. */
import type { VNode } from 'preact';
import type { GuestView, ResourceView } from '#src/views/web/model.ts';
import { Backup, Card, Empty, Facts, Grid, Progress, State } from '../components/basics.tsx';
import { RecentEvents } from '../components/events.tsx';
import { Text } from '../components/rich-text.tsx';
import { Explanation, Heading, useAbout } from '../components/subject.tsx';
import { usePage } from '../context.ts';
import { useQuery } from '../requests.ts';
import { Link, pathOf } from '../router.tsx';
import { Replicas } from './storage.tsx';

export function Service({ id }: { readonly id: string }): VNode {
  const { view } = usePage();
  const service = view.services.find((one) => one.id === id);
  const about = useAbout(id);
  const { choices = [], resources = [], rules = [], places = [], viewers = [] } = about?.ok ? about.body : {};
  // A guest gets its address some time after its start, so the query is repeated every minute.
  const guest = useQuery<GuestView>('/guest', { name: id }, [
    service?.state,
    service?.node,
    resources.length,
    view.clock.slice(0, -2),
  ]);
  const { addresses = [], disks = [], problem = '' } = guest?.ok ? guest.body : { problem: guest?.error };
  const heading = (
    <Heading
      list="Services"
      name={id}
      state={service && { text: service.state, tone: service.tone }}
      choices={choices}
    />
  );
  if (service === undefined)
    return (
      <>
        {heading}
        <Empty>There is no such service in cluster.xml.</Empty>
      </>
    );
  const replicas = view.replicas.filter(({ services }) => services.includes(id));
  const volumes = [
    ...disks.map(({ target, device, source, size }) => [
      target,
      size === '' ? device : `${device}, ${size}`,
      source,
    ]),
    ...view.volumes
      .filter((one) => one.service === id)
      .map(({ mountpoint, type, source }) => [mountpoint, type, source]),
  ];
  return (
    <>
      {heading}
      <div class="columns">
        <div class="column">
          <Card title="Status">
            <Explanation about={about}>
              <Facts
                facts={{
                  Node: service.node && <Link href={pathOf('nodes', service.node)}>{service.node}</Link>,
                  Migration: service.percent !== undefined && (
                    <>
                      <Progress label="Migration" percent={service.percent} />{' '}
                      {service.owner.replace(' > ', ' → ')}
                    </>
                  ),
                  Addresses:
                    [...new Set([...service.addresses, ...addresses])].join(', ') ||
                    (service.kind === 'Guest' && (
                      <span class="dim">Unknown. The QEMU guest agent can report them.</span>
                    )),
                  Memory: service.memory.text,
                  Console: viewers.length > 0 && <Text text={viewers} />,
                  Backup: service.backup !== undefined && (
                    <Backup name={service.name} backup={service.backup} />
                  ),
                }}
              />
            </Explanation>
          </Card>
          <Card title="Resources">
            <Tree resources={resources} />
          </Card>
          {(replicas.length > 0 || volumes.length > 0 || problem !== '') && (
            <Card title="Disks">
              {replicas.length > 0 && <Replicas replicas={replicas} />}
              {volumes.length > 0 && <Grid head={['Used as', 'Type', 'Source']} rows={volumes} empty="" />}
              {problem !== '' && <Empty>{problem}</Empty>}
            </Card>
          )}
        </div>
        <div class="column">
          <Card title="Where it can run">
            <Grid
              head={['Node', 'Eligible', 'Reason']}
              rows={places.map(({ node, eligible, why }) => [
                node,
                <State key="eligible" text={eligible ? 'yes' : 'no'} tone={eligible ? 'good' : 'bad'} />,
                why,
              ])}
              empty="The coordinator has not reported the placement."
            />
            {rules.map((rule) => (
              <Empty key={rule}>{rule}</Empty>
            ))}
          </Card>
          <RecentEvents filter={{ service: id }} limit={10} />
        </div>
      </div>
    </>
  );
}

function Tree({ resources }: { readonly resources: readonly ResourceView[] }): VNode {
  return (
    <ul class="tree">
      {resources.map(({ type, name, detail, problem, children }, index) => (
        <li key={index}>
          <p>
            <small class="tag">{type}</small> <strong>{name}</strong> <span class="dim">{detail}</span>
          </p>
          {problem !== '' && <State text={problem} tone="careful" />}
          {children.length > 0 && <Tree resources={children} />}
        </li>
      ))}
    </ul>
  );
}
