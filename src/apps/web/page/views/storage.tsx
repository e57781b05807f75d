/** Guests' disks, DRBD resources, file systems, volume groups and lockspaces. */
import type { VNode } from 'preact';
import type { GuestDisksView, ReplicaView } from '#src/views/web/model.ts';
import { Card, Empty, Grid, ServiceLinks, State, Sync, TextGrid } from '../components/basics.tsx';
import { usePage } from '../context.ts';
import { useQuery } from '../requests.ts';
import { Link, pathOf } from '../router.tsx';

export function Storage(): VNode {
  const { hasConfig, replicas, volumes, lockspaces, services } = usePage().view;
  const guests = services.filter(({ kind }) => kind === 'Guest').length;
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
          {replicas.length > 0 && (
            <Card title="Replication">
              <Replicas replicas={replicas} withServices />
            </Card>
          )}
          {guests > 0 && <GuestDisks count={guests} />}
          {rows.length > 0 && (
            <Card title="File systems and volume groups">
              <Grid
                head={['Source', 'Type', 'Mount point', 'Service', 'Service state']}
                rows={rows}
                empty=""
              />
            </Card>
          )}
          {replicas.length + guests + rows.length === 0 && (
            <Empty>No service has a guest, a DRBD resource, a file system or a volume group.</Empty>
          )}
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

function GuestDisks({ count }: { readonly count: number }): VNode {
  const { services, clock } = usePage().view;
  // Disks rarely change, so the hosts are queried once a minute, and not for each start of a failover.
  const reply = useQuery<GuestDisksView>('/disks', {}, [count, clock.slice(0, -2)]);
  const found = reply?.ok ? reply.body.services : [];
  const rows = found.flatMap(({ id, disks }) => {
    const { state = 'unknown', tone = 'dim', node = '' } = services.find((one) => one.id === id) ?? {};
    return disks.map(({ guest, target, device, source, size }) => [
      source,
      size || 'unknown',
      <Link key="guest" href={pathOf('services', id)}>
        {guest}
      </Link>,
      device === 'disk' ? target : `${target} (${device})`,
      <State key="state" text={node === '' ? state : `${state} on ${node}`} tone={tone} />,
    ]);
  });
  const unknown = found.flatMap(({ id, disks }) => (disks.length === 0 ? id : []));
  return (
    <Card title="Guest disks">
      {!reply?.ok && <Empty>{reply?.error ?? 'Loading…'}</Empty>}
      {rows.length > 0 && (
        <Grid head={['Source', 'Size', 'Guest', 'Used as', 'Guest state']} rows={rows} empty="" />
      )}
      {unknown.length > 0 && (
        <Empty>
          No node reports a disk for <ServiceLinks ids={unknown} />.
        </Empty>
      )}
      {[...new Set(found.map(({ problem }) => problem))].map(
        (problem) => problem !== '' && <Empty key={problem}>{problem}</Empty>,
      )}
    </Card>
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
