/** Lists of events. */
import type { VNode } from 'preact';
import type { EventList, EventView } from '#src/views/web/model.ts';
import { usePage } from '../context.ts';
import { useQuery } from '../requests.ts';
import { type Filters, Link } from '../router.tsx';
import { Card, Empty } from './basics.tsx';

export function EventRows({ events }: { readonly events: readonly EventView[] }): VNode {
  if (events.length === 0) return <Empty>No events.</Empty>;
  return (
    <ol class="events">
      {events.map(({ sequence, time, name, message, warning }) => (
        <li key={sequence} class={warning ? 'warning' : ''}>
          <time>{time}</time>
          <code>
            {warning && <span class="unseen">warning: </span>}
            {name}
          </code>
          <span>{message}</span>
        </li>
      ))}
    </ol>
  );
}

export function RecentEvents({ filter, limit }: { readonly filter: Filters; readonly limit: number }): VNode {
  const reply = useQuery<EventList>('/history', { ...filter, limit: String(limit) }, usePage().lastEvent);
  const all = `/events?${new URLSearchParams(filter)}`.replace(/\?$/, '');
  return (
    <Card title="Recent events" class="recent" aside={<Link href={all}>All events</Link>}>
      {reply?.ok ? <EventRows events={reply.body.events} /> : <Empty>{reply?.error ?? 'Loading…'}</Empty>}
    </Card>
  );
}
