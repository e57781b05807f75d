/** The list of nodes, the routine operations on the whole cluster, and the checks of `picket doctor`. */
import type { VNode } from 'preact';
import { Card, Empty, Grid, State } from '../components/basics.tsx';
import { MemoryBar } from '../components/memory-bar.tsx';
import { Text } from '../components/rich-text.tsx';
import { usePage } from '../context.ts';
import { Link, pathOf } from '../router.tsx';

export function Nodes(): VNode {
  const { nodes, services, about } = usePage().view;
  const rows = nodes.map(({ name, state, tone, why, links, memory, version }) => [
    <Link key="name" href={pathOf('nodes', name)}>
      {name}
    </Link>,
    <div key="state">
      <State text={state} tone={tone} />
      {why !== '' && <p class="why">{why}</p>}
    </div>,
    services.filter(({ node }) => node === name).length,
    memory && <MemoryBar key="memory" memory={memory} />,
    <div key="links" class="inline">
      {links.map((link) => (
        <State
          key={link.name}
          text={`${link.name} ${link.up ? 'up' : 'down'}`}
          tone={link.up ? 'good' : tone === 'dim' ? tone : 'bad'}
        />
      ))}
    </div>,
    version,
  ]);
  return (
    <>
      <div class="title">
        <h1 tabindex={-1}>Nodes</h1>
        <span class="dim">{about}</span>
      </div>
      <div class="card">
        <Grid head={['Node', 'State', 'Services', 'Guest memory', 'Links', 'Version']} rows={rows} empty="" />
      </div>
      <div class="columns">
        <Operations />
        <Doctor />
      </div>
    </>
  );
}

type Operation = readonly [label: string, command: string, description: string];

function Operations(): VNode {
  const { view, run } = usePage();
  const { rollingReboot, maintenance, locked, shuttingDown, nodes } = view;
  const routine: readonly Operation[] = [
    ['Rebalance', 'rebalance', 'Migrates guests live to their best nodes.'],
    rollingReboot === undefined
      ? ['Rolling reboot', 'reboot --all', 'Drains and reboots one node at a time.']
      : [
          'Cancel rolling reboot',
          'reboot --cancel',
          `A rolling reboot is in progress. Remaining nodes: ${rollingReboot.join(', ')}.`,
        ],
    maintenance
      ? ['End maintenance', 'maintenance off', 'The cluster is in maintenance, so no service is managed.']
      : ['Maintenance', 'maintenance on', 'Suspends monitoring and recovery of all services.'],
    locked
      ? ['Unlock', 'unlock', 'The cluster is locked, so no service starts.']
      : ['Lock', 'lock', 'Prevents all service starts.'],
    ...(shuttingDown
      ? [['Cancel shutdown', 'shutdown --cancel', 'The cluster is shutting down.'] as const]
      : []),
  ];
  const dangerous: readonly Operation[] = [
    ...nodes.map(
      ({ name }): Operation => [
        `Drill ${name}`,
        `drill ${name}`,
        `Drains ${name}, then tests its fencing by powering it off and on.`,
      ],
    ),
    ['Shut down', 'shutdown', 'Stops all services in order, and then Picket on all nodes.'],
    ['Power off', 'shutdown --poweroff', 'Shuts down the cluster, and powers off all hosts.'],
  ];
  const list = (operations: readonly Operation[], style: string): VNode => (
    <ul class="operations">
      {operations.map(([label, command, description]) => (
        <li key={command}>
          {run ? (
            <button type="button" class={style} onClick={() => run(['picket', ...command.split(' ')])}>
              {label}
            </button>
          ) : (
            <code>picket {command}</code>
          )}
          <span class="dim">{description}</span>
        </li>
      ))}
    </ul>
  );
  return (
    <Card title="Operations">
      {list(routine, '')}
      <details>
        <summary>Drills and shutdown</summary>
        {list(dangerous, 'danger')}
      </details>
    </Card>
  );
}

function Doctor(): VNode {
  const { run, doctor } = usePage();
  const { reply, running, start } = doctor;
  return (
    <Card
      title="Health check"
      aside={
        run && (
          <button type="button" disabled={running} onClick={start}>
            {running ? 'Checking all nodes…' : 'Run checks'}
          </button>
        )
      }
    >
      {reply === undefined && (
        <Empty>
          Checks the hosts, links, fence devices and storage of all nodes, as <code>picket doctor</code> does.
        </Empty>
      )}
      {reply?.ok === false && (
        <p class="error" role="alert">
          {reply.error}
        </p>
      )}
      {reply?.ok && (
        <>
          <p class="dim" role="status">
            {reply.body.findings.length === 0 ? 'No problems found' : 'Problems found'} at {reply.body.clock}
          </p>
          <ul class="findings">
            {reply.body.findings.map(({ tone, text, since, commands }) => (
              <li key={text} class={tone}>
                <p>
                  {text}
                  {since !== '' && `, since ${since}`}
                </p>
                <p>
                  <Text text={commands} />
                </p>
              </li>
            ))}
            {reply.body.well.map(({ area, text }) => (
              <li key={area} class="good">
                {area}: {text}
              </li>
            ))}
          </ul>
        </>
      )}
    </Card>
  );
}
