/** The table of services, with filters and commands for a selection. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { ServiceView } from '#src/views/web/model.ts';
import { Backup, Empty, Progress, Search, Select, State, Sync } from '../components/basics.tsx';
import { usePage } from '../context.ts';
import { Link, pathOf, useFilters } from '../router.tsx';
import { columnsOf, DEFAULT_SORT, listServices, SERVICE_GROUPS } from './service-list.ts';

const ACTIONS = ['Move', 'Enable', 'Restart', 'Freeze', 'Thaw', 'Disable'];

export function Services(): VNode {
  const { view, run } = usePage();
  const [filters, setFilters] = useFilters();
  const [checked, setChecked] = useState<ReadonlySet<string>>(new Set());
  const services = listServices(view.services, filters);
  const columns = columnsOf(view.services);
  // A command must not affect a service that a filter has hidden.
  const selected = services.flatMap(({ id }) => (checked.has(id) ? id : []));
  const isAll = selected.length > 0 && selected.length === services.length;
  const toggle = (id: string): void =>
    setChecked(
      (before) => new Set(before.has(id) ? [...before].filter((one) => one !== id) : [...before, id]),
    );
  const { q, state, node, sort = DEFAULT_SORT } = filters;
  return (
    <>
      <div class="title">
        <h1 tabindex={-1}>Services</h1>
        <span class="dim" role="status">
          {services.length === view.services.length
            ? `${services.length} in total`
            : `${services.length} of ${view.services.length}`}
        </span>
      </div>
      <div class="toolbar">
        <Search
          label="Search by name, node or address"
          value={q}
          onChange={(value) => setFilters({ q: value })}
        />
        <Select
          label="State"
          value={state}
          options={[['', 'All states'], ...SERVICE_GROUPS.map(({ key, label }) => [key, label] as const)]}
          onChange={(value) => setFilters({ state: value })}
        />
        <Select
          label="Node"
          value={node}
          options={[['', 'All nodes'], ...view.nodes.map(({ name }) => [name, name] as const)]}
          onChange={(value) => setFilters({ node: value })}
        />
        {run && (
          <div class={`buttons selection${selected.length === 0 ? ' empty' : ''}`}>
            <span class="dim">{selected.length} selected</span>
            {ACTIONS.map((label) => (
              <button
                key={label}
                type="button"
                disabled={selected.length === 0}
                onClick={() => run(['picket', label.toLowerCase()], selected)}
              >
                {label}
              </button>
            ))}
          </div>
        )}
      </div>
      <div class="card flush">
        <table class="services">
          <thead>
            <tr>
              {run && (
                <td class="select">
                  <input
                    type="checkbox"
                    aria-label="Select all"
                    checked={isAll}
                    indeterminate={selected.length > 0 && !isAll}
                    onChange={() => setChecked(new Set(isAll ? [] : services.map(({ id }) => id)))}
                  />
                </td>
              )}
              {columns.map(({ key, label }) => (
                <th
                  key={key}
                  scope="col"
                  class={`column-${key}`}
                  aria-sort={sort === key ? 'ascending' : sort === `-${key}` ? 'descending' : undefined}
                >
                  <button type="button" onClick={() => setFilters({ sort: sort === key ? `-${key}` : key })}>
                    {label}
                  </button>
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {services.map((service) => (
              <Row
                key={service.id}
                service={service}
                columns={columns.map(({ key }) => key)}
                checked={checked.has(service.id)}
                toggle={run && toggle}
              />
            ))}
          </tbody>
        </table>
        {services.length === 0 && (
          <Empty>
            {view.services.length === 0
              ? 'There are no services yet. Add one with picket guest create or picket service add.'
              : 'No service matches the filters.'}
          </Empty>
        )}
      </div>
    </>
  );
}

interface RowProps {
  readonly service: ServiceView;
  readonly columns: readonly string[];
  readonly checked: boolean;
  /** Undefined if commands are not allowed. */
  readonly toggle: ((id: string) => void) | undefined;
}

function Row({ service, columns, checked, toggle }: RowProps): VNode {
  const { id, name, kind, tone, state, owner, why, addresses, memory, disks, backup, since, percent } =
    service;
  const { run } = usePage();
  return (
    <tr data-service={id} class={checked ? 'checked' : ''}>
      {toggle && (
        <td class="select">
          <input type="checkbox" aria-label={`Select ${id}`} checked={checked} onChange={() => toggle(id)} />
        </td>
      )}
      <th scope="row" class="column-name">
        <Link href={pathOf('services', id)}>{name}</Link>
        {kind === 'Guest' && <small class="tag">guest</small>}
      </th>
      <td class="column-state">
        <State text={state} tone={tone} />
        {percent !== undefined && <Progress label={`Migration of ${name}`} percent={percent} />}
        {run && percent !== undefined && (
          <button
            type="button"
            class="cancel"
            aria-label={`Cancel the migration of ${name}`}
            onClick={() => run(['picket', 'migrate', '--cancel', id])}
          >
            Cancel
          </button>
        )}
        {why !== '' && <p class="why">{why}</p>}
      </td>
      <td class="column-node">{owner.replace(' > ', ' → ')}</td>
      {columns.includes('address') && <td class="column-address">{addresses.join(', ')}</td>}
      {columns.includes('memory') && <td class="column-memory">{memory.text}</td>}
      {columns.includes('disks') && (
        <td class="column-disks">{disks && <Sync name={name} state={disks} />}</td>
      )}
      {columns.includes('backup') && (
        <td class="column-backup">{backup && <Backup name={name} backup={backup} />}</td>
      )}
      <td class="column-since">{since.text}</td>
    </tr>
  );
}
