/** The problems and waits, with their remedies. */
import type { VNode } from 'preact';
import type { RichText, Trouble } from '#src/views/web/model.ts';
import { Link, pathOf } from '../router.tsx';
import { Text } from './rich-text.tsx';

export function Problems({ troubles }: { readonly troubles: readonly Trouble[] }): VNode {
  return (
    <ul class="troubles">
      {troubles.map(({ key, tone, what, also, since, until, ways, subject }) => (
        <li key={key} class={tone}>
          <p>
            <Summary text={what} />
          </p>
          {also !== '' && <p>Also affects {also}</p>}
          <p class="dim">{[since && `since ${since}`, until].filter((time) => time !== '').join(' · ')}</p>
          {ways.map(({ title, text }, index) => (
            <p key={index} class="way">
              {title !== '' && <span class="dim">{title} </span>}
              <Text text={text} />
            </p>
          ))}
          {subject && (
            <Link class="button" href={pathOf(subject.kind, subject.name)}>
              Show {subject.name}
            </Link>
          )}
        </li>
      ))}
    </ul>
  );
}

/** Only the first clause is bold, which is easier to scan than three bold lines. */
function Summary({ text }: { readonly text: RichText }): VNode {
  const [first = '', ...rest] = text;
  if (typeof first !== 'string') return <Text text={text} />;
  const end = first.search(/[;.] |$/);
  return (
    <>
      <strong>{first.slice(0, end)}</strong>
      <Text text={[first.slice(end), ...rest]} />
    </>
  );
}
