/** The problems and waits, with their remedies. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { RichText, Trouble } from '#src/views/web/model.ts';
import { usePage } from '../context.ts';
import { Link, pathOf } from '../router.tsx';
import { Text } from './rich-text.tsx';

export function Problems({ troubles }: { readonly troubles: readonly Trouble[] }): VNode {
  return (
    <ul class="troubles">
      {troubles.map((trouble) => (
        <Problem key={trouble.key} trouble={trouble} />
      ))}
    </ul>
  );
}

function Problem({ trouble }: { readonly trouble: Trouble }): VNode {
  const { tone, what, details, action, subject } = trouble;
  const { run } = usePage();
  const [isOpen, setOpen] = useState(false);
  const shown = details.filter(({ isFolded }) => isOpen || !isFolded);
  return (
    <li class={tone}>
      <p>
        <Summary text={what} />
      </p>
      {shown.length > 0 && (
        <dl class="facts">
          {shown.map(({ title, text }, index) => (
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
        {details.some(({ isFolded }) => isFolded) && (
          <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
            {isOpen ? 'Less' : 'More'}
          </button>
        )}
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
