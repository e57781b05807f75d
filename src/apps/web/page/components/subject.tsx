/** The parts that the pages of a service and of a node have in common. */
import type { ComponentChildren, VNode } from 'preact';
import type { AboutView, Cell, ChoiceView } from '#src/views/web/model.ts';
import type { Reply } from '../connection.ts';
import { usePage } from '../context.ts';
import { useQuery } from '../requests.ts';
import { Link } from '../router.tsx';
import { Empty, State } from './basics.tsx';
import { Text } from './rich-text.tsx';

export function useAbout(name: string): Reply<AboutView> | undefined {
  const { view, lastEvent } = usePage();
  const subject =
    view.services.find(({ id }) => id === name) ?? view.nodes.find((node) => node.name === name);
  // Each reload queries the coordinator. Without a change, one every ten seconds keeps the ages current.
  return useQuery<AboutView>('/about', { name }, [subject?.state, lastEvent, view.clock.slice(0, -1)]);
}

interface HeadingProps {
  readonly list: 'Services' | 'Nodes';
  readonly name: string;
  readonly state: Cell | undefined;
  readonly choices: readonly ChoiceView[];
}

export function Heading({ list, name, state, choices }: HeadingProps): VNode {
  return (
    <div class="title">
      <Link href={`/${list.toLowerCase()}`}>{list}</Link>
      <span class="dim" aria-hidden="true">
        /
      </span>
      <h1 tabindex={-1}>{name}</h1>
      {state && <State {...state} />}
      <Choices choices={choices.filter(({ dangerous }) => !dangerous)} />
    </div>
  );
}

export function Choices({ choices }: { readonly choices: readonly ChoiceView[] }): VNode | null {
  const { run } = usePage();
  if (run === undefined) return null;
  return (
    <div class="buttons">
      {choices.map(({ label, line, words, dangerous }) => (
        <button
          key={line}
          type="button"
          class={dangerous ? 'danger' : ''}
          title={line}
          onClick={() => run(words)}
        >
          {label}
        </button>
      ))}
    </div>
  );
}

/** The output of `picket why`. */
export function Explanation({
  about,
  children,
}: {
  readonly about: Reply<AboutView> | undefined;
  readonly children: ComponentChildren;
}): VNode {
  if (!about?.ok)
    return (
      <>
        <Empty>{about?.error ?? 'Loading…'}</Empty>
        {children}
      </>
    );
  const { name, is, because, next, known } = about.body;
  return (
    <>
      <p>
        {name} {is}
        {because !== '' && `: ${because}`}
      </p>
      {next.length > 0 && (
        <ul class="next">
          {next.map((text, index) => (
            <li key={index}>
              <Text text={text} />
            </li>
          ))}
        </ul>
      )}
      {children}
      {known.length > 0 && (
        <details>
          <summary>History</summary>
          <ul class="next">
            {known.map(({ time, text }, index) => (
              <li key={index}>
                <time>{time}</time> {text}
              </li>
            ))}
          </ul>
        </details>
      )}
    </>
  );
}
