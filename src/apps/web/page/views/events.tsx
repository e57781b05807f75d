/** The events that this node has retained, with filters. */
import type { VNode } from 'preact';
import type { EventList } from '#src/views/web/model.ts';
import { Empty, Search, Select } from '../components/basics.tsx';
import { EventRows } from '../components/events.tsx';
import { usePage } from '../context.ts';
import { useQuery } from '../requests.ts';
import { useFilters } from '../router.tsx';

export function Events(): VNode {
  const { view, lastEvent } = usePage();
  const [filters, setFilters] = useFilters();
  const reply = useQuery<EventList>('/history', filters, lastEvent);
  const { events = [], total = 0, categories = [] } = reply?.ok ? reply.body : {};
  const select = (key: string, label: string, all: string, values: readonly string[]): VNode => (
    <Select
      label={label}
      value={filters[key]}
      options={[['', all], ...values.map((value) => [value, value] as const)]}
      onChange={(value) => setFilters({ [key]: value })}
    />
  );
  return (
    <>
      <div class="title">
        <h1 tabindex={-1}>Events</h1>
        <span class="dim">
          {total} recorded by {view.node}
        </span>
      </div>
      <div class="toolbar">
        <Search label="Search events" value={filters['text']} onChange={(text) => setFilters({ text })} />
        <Select
          label="Level"
          value={filters['level']}
          options={[
            ['', 'All levels'],
            ['warning', 'Warnings'],
          ]}
          onChange={(level) => setFilters({ level })}
        />
        {select('category', 'Category', 'All categories', categories)}
        {select(
          'node',
          'Node',
          'All nodes',
          view.nodes.map(({ name }) => name),
        )}
        {select('service', 'Service', 'All services', view.services.map(({ id }) => id).sort())}
      </div>
      <div class="card">
        {reply?.ok ? <EventRows events={events} /> : <Empty>{reply?.error ?? 'Loading…'}</Empty>}
        {events.length < total && (
          <p>
            <button type="button" onClick={() => setFilters({ limit: String(2 * events.length) })}>
              Show older events
            </button>
          </p>
        )}
      </div>
    </>
  );
}
