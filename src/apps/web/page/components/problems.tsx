/** The problems and waits, with their remedies. */
import type { VNode } from 'preact';
import type { RichText, Trouble } from '#src/views/web/model.ts';
import { usePage } from '../context.ts';
import { Link, pathOf } from '../router.tsx';
import { Text } from './rich-text.tsx';

export function Problems({ troubles }: { readonly troubles: readonly Trouble[] }): VNode {
  const { run } = usePage();
  return (
    <ul class="troubles">
      {troubles.map(({ key, tone, what, details, action, subject }) => (
        <li key={key} class={tone}>
          <p>
            <Summary text={what} />
          </p>
          {details.length > 0 && (
            <dl class="facts">
              {details.map(({ title, text }, index) => (
                <div key={index}>
                  <dt>{title}</dt>
                  <dd>
                    <Text text={text} />
                  </dd>
                </div>
              ))}
            </dl>
          )}
          <div class="buttons">
            {run && action && (
              <button type="button" title={action.line} onClick={() => run(action.words)}>
                {action.label}
              </button>
            )}
            {subject && (
              <Link class="button" href={pathOf(subject.kind, subject.name)}>
                Show {subject.name}
              </Link>
            )}
          </div>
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
