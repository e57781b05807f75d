/** DRBD resources, file systems, volume groups and lockspaces. */
import type { VNode } from 'preact';
import type { ReplicaView } from '#src/views/web/model.ts';
import { Card, Empty, Grid, ServiceLinks, State, Sync, TextGrid } from '../components/basics.tsx';
import { usePage } from '../context.ts';

export function Storage(): VNode {
  const { hasConfig, replicas, volumes, lockspaces, services } = usePage().view;
  const rows = volumes.map(({ service, type, source, mountpoint }) => {
    const { state = 'unknown', tone = 'dim', node = '' } = services.find(({ id }) => id === service) ?? {};
    return [
      source,
      type,
      mountpoint,
      <ServiceLinks key="service" ids={[service]} />,
      <State key="state" text={node === '' ? state : `${state} on ${node}`} tone={tone} />,
    ];
  });
  return (
    <>
      <div class="title">
        <h1 tabindex={-1}>Storage</h1>
      </div>
      {hasConfig ? (
        <>
          <Card title="Replication">
            <Replicas replicas={replicas} withServices />
          </Card>
          <Card title="File systems and volume groups">
            <Grid
              head={['Source', 'Type', 'Mount point', 'Service', 'Service state']}
              rows={rows}
              empty="No service manages a file system or a volume group."
            />
          </Card>
        </>
      ) : (
        <Empty>The active cluster.xml has not been loaded from picketd yet.</Empty>
      )}
      {lockspaces.rows.length > 0 && (
        <Card title="Lockspaces">
          <TextGrid table={lockspaces} empty="" />
        </Card>
      )}
    </>
  );
}

interface ReplicasProps {
  readonly replicas: readonly ReplicaView[];
  readonly withServices?: boolean;
}

export function Replicas({ replicas, withServices = false }: ReplicasProps): VNode {
  const nodes = usePage().view.nodes.flatMap(({ name }) =>
    replicas.some(({ copies }) => copies.some(({ node }) => node === name)) ? name : [],
  );
  const rows = replicas.map(({ name, state, copies, services }) => [
    name,
    <Sync key="state" name={name} state={state} />,
    ...nodes.map((node) =>
      copies.flatMap((copy) => (copy.node === node ? <State key={node} {...copy} /> : [])),
    ),
    ...(withServices ? [<ServiceLinks key="services" ids={services} />] : []),
  ]);
  return (
    <Grid
      head={['DRBD resource', 'State', ...nodes, ...(withServices ? ['Used by'] : [])]}
      rows={rows}
      empty="No service uses DRBD."
    />
  );
}
