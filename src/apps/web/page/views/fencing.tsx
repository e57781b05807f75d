/** Whether each node can be fenced, and the recent failovers and fences. */
import type { VNode } from 'preact';
import type { NodeView } from '#src/views/web/model.ts';
import { Card, Empty, Grid, State, TextGrid } from '../components/basics.tsx';
import { Timeline } from '../components/timeline.tsx';
import { usePage } from '../context.ts';
import { Link, pathOf } from '../router.tsx';

export function Fencing(): VNode {
  const { view, run } = usePage();
  const rows = view.nodes.map(({ name, methods }) => {
    const [, armed, verified, why] = view.fencing.rows.find(([node]) => node?.text === name) ?? [];
    return [
      <Link key="name" href={pathOf('nodes', name)}>
        {name}
      </Link>,
      <div key="armed">
        {armed && <State {...armed} />}
        {why?.text && <p class="why">{why.text}</p>}
      </div>,
      <Methods key="methods" methods={methods} />,
      verified?.text,
      ...(run
        ? [
            <button
              key="test"
              type="button"
              aria-label={`Test the fence devices of ${name}`}
              title="Does not change the power state"
              onClick={() => run(['picket', 'fence', name, '--test'])}
            >
              Test
            </button>,
          ]
        : []),
    ];
  });
  return (
    <>
      <div class="title">
        <h1 tabindex={-1}>Fencing</h1>
      </div>
      <Card title="Devices">
        <Grid
          head={['Node', 'Can be fenced', 'Methods', 'Verified', ...(run ? ['Action'] : [])]}
          rows={rows}
          empty=""
        />
      </Card>
      <Card title="Failovers" class="failovers">
        {view.failovers.length === 0 && <Empty>This node has not recorded a failover.</Empty>}
        {view.failovers.map((failover) => (
          <Timeline key={failover.id} {...failover} />
        ))}
      </Card>
      <Card title="Recent fences">
        <TextGrid table={view.fences} empty={view.isIncomplete ? 'Unknown' : 'No node has been fenced.'} />
      </Card>
    </>
  );
}

export function Methods({ methods }: Pick<NodeView, 'methods'>): VNode {
  const { hasConfig } = usePage().view;
  if (methods.length === 0) return <Empty>{hasConfig ? 'No fence method is configured.' : 'Unknown'}</Empty>;
  return (
    <ol>
      {methods.map(({ name, devices }) => (
        <li key={name}>
          {name}
          {devices.length > 0 && `: ${devices.join(', ')}`}
        </li>
      ))}
    </ol>
  );
}
