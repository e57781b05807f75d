/** What a node failure would do now, and the simulation of every single failure. */
import type { VNode } from 'preact';
import { Card, Grid, ServiceLinks, State, TextGrid } from '../components/basics.tsx';
import { usePage } from '../context.ts';

export function WhatIf(): VNode {
  const { view, run, simulation } = usePage();
  const { reply, running, start } = simulation;
  const rows = (view.readiness?.nodes ?? []).map(({ node, state, moves, down, bound, causes }) => [
    node,
    <div key="state">
      <State {...state} />
      {causes.map((cause) => (
        <p key={cause} class="why">
          {cause}
        </p>
      ))}
    </div>,
    moves === null ? (
      'Unknown'
    ) : moves.length === 0 ? (
      'None'
    ) : (
      <div key="moves">
        {moves.map((move) => (
          <p key={move.node}>
            <ServiceLinks ids={move.services} /> → {move.node}
          </p>
        ))}
      </div>
    ),
    down.length + bound.length === 0 ? (
      'None'
    ) : (
      <div key="down">
        <ServiceLinks ids={down} />
        {bound.length > 0 && (
          <p>
            <ServiceLinks ids={bound} /> (bound to this node)
          </p>
        )}
      </div>
    ),
  ]);
  return (
    <>
      <div class="title">
        <h1 tabindex={-1}>What if</h1>
      </div>
      <Card title="If a node fails now">
        <Grid
          head={['Failed node', 'Failover', 'Services that recover', 'Services at risk']}
          rows={rows}
          empty="The failover readiness is unknown."
        />
      </Card>
      <Card
        title="Simulation"
        aside={
          run && (
            <button type="button" class="primary" disabled={running} onClick={start}>
              {running ? 'Simulating…' : 'Simulate failures'}
            </button>
          )
        }
      >
        <p class="dim" role="status">
          {reply?.ok && !running ? (
            reply.body.title
          ) : (
            <>
              Simulates each failure of a node, link, fence device or service, as{' '}
              <code>picket simulate --all</code> does. This can take a few minutes, and does not affect the
              cluster.
            </>
          )}
        </p>
        {reply?.ok === false && (
          <p class="error" role="alert">
            {reply.error}
          </p>
        )}
        {reply?.ok && <TextGrid table={reply.body.table} empty="There are no failures to simulate." />}
      </Card>
    </>
  );
}
