/** The cluster as a diagram, with a column for each node. It is a table, so that screen readers can navigate it. */
import type { VNode } from 'preact';
import type { Cell, NodeView } from '#src/views/web/model.ts';
import { usePage } from '../context.ts';
import { Link, pathOf } from '../router.tsx';
import { State } from './basics.tsx';
import { MemoryBar } from './memory-bar.tsx';

export function Diagram(): VNode {
  const { nodes, witness } = usePage().view;
  const links = [...new Set(nodes.flatMap((node) => node.links.map(({ name }) => name)))];
  return (
    <div class="scroll">
      <table class="diagram">
        <tbody>
          <tr>
            <th scope="row">Fencing</th>
            {nodes.map((node) => (
              <td key={node.name}>
                <Device {...node} />
              </td>
            ))}
          </tr>
          <tr class="hosts">
            <th scope="row">Node</th>
            {nodes.map((node) => (
              <th key={node.name} scope="col">
                <Host {...node} />
              </th>
            ))}
          </tr>
          {links.map((link) => (
            <Bus key={link} name={link} cells={nodes.map((node) => linkState(node, link))} />
          ))}
          {nodes.some(({ copies }) => copies) && (
            <Bus name="DRBD" cells={nodes.map(({ copies }) => copies)} />
          )}
          {witness && (
            <tr>
              <th scope="row">Witness</th>
              <td colSpan={nodes.length}>
                <State {...witness} />
              </td>
            </tr>
          )}
        </tbody>
      </table>
    </div>
  );
}

function Device({ methods, fencing }: NodeView): VNode {
  const { hasConfig } = usePage().view;
  const names = methods.flatMap(({ name, devices }) => (devices.length === 0 ? [name] : devices));
  return (
    <Link class={`device ${fencing.tone}`} href="/fencing">
      <span>{names.join(', ') || (hasConfig ? 'No device' : 'Unknown')}</span>
      {fencing.text !== '' && <State {...fencing} />}
    </Link>
  );
}

function Host({ name, local, tone, state, since, why, memory }: NodeView): VNode {
  const count = usePage().view.services.filter(({ node }) => node === name).length;
  return (
    <div class={`host ${tone}`} data-node={name}>
      <p class="name">
        <Link href={pathOf('nodes', name)}>{name}</Link>
        {local && <small class="dim"> this node</small>}
      </p>
      <p class="summary">
        <State text={state} tone={tone} />
        <Link href={`/services?${new URLSearchParams({ node: name })}`}>
          {count} {count === 1 ? 'service' : 'services'}
        </Link>
      </p>
      {why !== '' && <p class="why">{tone === 'good' || since === '' ? why : `since ${since}: ${why}`}</p>}
      {memory && <MemoryBar memory={memory} />}
    </div>
  );
}

function linkState({ links, tone }: NodeView, name: string): Cell {
  const link = links.find((one) => one.name === name);
  if (link?.up) return { text: 'up', tone: 'good' };
  // Links are expected to be down on a node that was fenced or has left.
  if (tone === 'dim') return { text: 'down', tone };
  return link === undefined ? { text: 'unknown', tone: 'dim' } : { text: 'down', tone: 'bad' };
}

/** A line that connects the nodes, with the state of each end. */
function Bus({
  name,
  cells,
}: {
  readonly name: string;
  readonly cells: readonly (Cell | undefined)[];
}): VNode {
  return (
    <tr class="bus">
      <th scope="row">{name}</th>
      {cells.map((cell, index) => (
        <td key={index} class={cell?.tone}>
          {cell && <State {...cell} />}
        </td>
      ))}
    </tr>
  );
}
