/** The state of the whole cluster on one screen. */
import type { VNode } from 'preact';
import { Card, Empty } from '../components/basics.tsx';
import { Diagram } from '../components/diagram.tsx';
import { RecentEvents } from '../components/events.tsx';
import { Problems } from '../components/problems.tsx';
import { usePage } from '../context.ts';
import { Link } from '../router.tsx';
import { groupOf, SERVICE_GROUPS } from './service-list.ts';

/** An old verdict must not be mistaken for the current one. */
const UNKNOWN = {
  tone: 'dim',
  verdict: 'Unknown',
  reasons: ['No current status is available'],
  readiness: undefined,
};

export function Overview(): VNode {
  const { view, isStale } = usePage();
  const { troubles, services } = view;
  const { tone, verdict, reasons, readiness } = isStale ? UNKNOWN : view;
  const groups = SERVICE_GROUPS.map((group) => ({
    ...group,
    count: services.filter((one) => groupOf(one) === group.key).length,
  }));
  const problems = troubles.filter(({ isProblem }) => isProblem);
  const activity = troubles.filter(({ isProblem }) => !isProblem);
  const isUnknown = services.some(({ unknown }) => unknown);
  return (
    <div class="overview">
      <h1 class="unseen" tabindex={-1}>
        Overview
      </h1>
      <div class="tiles">
        <Card title="Cluster" class={`tile verdict ${tone}`} aside={<strong>{verdict}</strong>}>
          <p>{reasons.join('; ')}</p>
        </Card>
        <Card
          title="Failover"
          class={`tile readiness ${readiness?.tone ?? 'dim'}`}
          aside={<strong>{readiness?.title ?? 'Unknown'}</strong>}
        >
          <p>
            {readiness?.text ??
              'Failover readiness is known only while this node is a member of a cluster with two or more nodes'}
            . <Link href="/what-if">Details</Link>
          </p>
        </Card>
        <Card title="Services" class="tile">
          <ul class="counts">
            {groups.map(({ key, tone: color, label, count }) =>
              count === 0 && (color !== 'good' || isUnknown) ? null : (
                <li key={key}>
                  <Link class={color} href={`/services?state=${key}`}>
                    <strong>{count}</strong> {label.toLowerCase()}
                  </Link>
                </li>
              ),
            )}
          </ul>
        </Card>
      </div>
      <div class="column" tabindex={0}>
        <Card title="Problems" class="problems">
          {problems.length === 0 ? <Empty>No open problems.</Empty> : <Problems troubles={problems} />}
        </Card>
        {activity.length > 0 && (
          <Card title="Activity">
            <Problems troubles={activity} />
          </Card>
        )}
        {problems.length === 0 && <RecentEvents filter={{}} limit={troubles.length === 0 ? 8 : 4} />}
      </div>
      <div class="column" tabindex={0}>
        <Card title="Topology">
          <Diagram />
        </Card>
        {problems.length > 0 && <RecentEvents filter={{}} limit={3} />}
      </div>
    </div>
  );
}
