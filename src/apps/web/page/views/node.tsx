/** One node: its state, links, fence methods, services and events. */
import type { VNode } from 'preact';
import { Card, Empty, Facts, Grid, ServiceLinks, State } from '../components/basics.tsx';
import { RecentEvents } from '../components/events.tsx';
import { MemoryBar } from '../components/memory-bar.tsx';
import { Choices, Explanation, Heading, useAbout } from '../components/subject.tsx';
import { usePage } from '../context.ts';
import { Methods } from './fencing.tsx';

export function Node({ name }: { readonly name: string }): VNode {
  const { view, run } = usePage();
  const node = view.nodes.find((one) => one.name === name);
  const about = useAbout(name);
  const choices = about?.ok ? about.body.choices : [];
  const heading = (
    <Heading
      list="Nodes"
      name={name}
      state={node && { text: node.state, tone: node.tone }}
      choices={choices}
    />
  );
  if (node === undefined)
    return (
      <>
        {heading}
        <Empty>There is no such node in cluster.xml.</Empty>
      </>
    );
  const services = view.services.flatMap((one) => (one.node === name ? one.id : []));
  const links = node.links.map((link) => [
    link.name,
    <State key="state" text={link.up ? 'up' : 'down'} tone={link.up ? 'good' : 'bad'} />,
    link.text,
  ]);
  return (
    <>
      {heading}
      <div class="columns">
        <div class="column">
          <Card title="Status">
            <Explanation about={about}>
              <Facts
                facts={{
                  Services: services.length === 0 ? 'None' : <ServiceLinks ids={services} />,
                  Memory: node.memory && <MemoryBar memory={node.memory} />,
                  DRBD: node.copies && <State {...node.copies} />,
                  Version: node.version,
                }}
              />
            </Explanation>
          </Card>
          <Card title="Links">
            <Grid
              head={['Link', 'State', 'Details']}
              rows={links}
              empty={view.isIncomplete ? 'Unknown' : 'The node has left the cluster.'}
            />
          </Card>
          <Card title="Fencing" aside={node.fencing.text !== '' && <State {...node.fencing} />}>
            <Methods methods={node.methods} />
            {run && (
              <details>
                <summary>Power actions</summary>
                <Choices choices={choices.filter(({ dangerous }) => dangerous)} />
              </details>
            )}
          </Card>
        </div>
        <RecentEvents filter={{ node: name }} limit={12} />
      </div>
    </>
  );
}
