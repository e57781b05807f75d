/** Sends commands, shows the confirmation that the server requires, and lists their results. */
import type { TargetedSubmitEvent, VNode } from 'preact';
import { useContext, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { OrderView, Question, RichText } from '#src/views/web/model.ts';
import { request } from '../connection.ts';
import { PageContext, type RunCommand } from '../context.ts';
import { Text } from './rich-text.tsx';

interface Pending {
  readonly words: readonly string[];
  readonly services: readonly string[] | undefined;
  readonly question?: Question | undefined;
  readonly error?: RichText;
  /** A request is in progress. */
  readonly busy?: true;
}

const CHANGED = 'Nothing was done, because the state of the cluster has changed. Review the new plan above.';

/** Returns the function that runs a command, and the dialog that must be part of the page. */
export function useCommands(): readonly [RunCommand, VNode | null] {
  const [pending, setPending] = useState<Pending>();

  async function send({ words, services, question }: Pending, answer?: string): Promise<void> {
    const sent: Pending = { words, services, question, busy: true };
    setPending(sent);
    const reply = await request<{ readonly question: Question | null }>('/orders', {
      words,
      services,
      answer,
      digest: question?.digest,
    });
    const next = reply.ok
      ? reply.body.question && {
          words,
          services,
          question: reply.body.question,
          ...(question && { error: [CHANGED] }),
        }
      : { words, services, question, error: reply.text };
    // The operator may have closed the dialog in the meantime.
    setPending((current) => (current === sent ? (next ?? undefined) : current));
  }

  const dialog = pending && (
    <Dialog
      {...pending}
      confirm={(answer) => void send(pending, answer)}
      close={() => setPending(undefined)}
    />
  );
  return [(words, services) => void send({ words, services }), dialog ?? null];
}

interface DialogProps extends Pending {
  readonly confirm: (answer: string) => void;
  readonly close: () => void;
}

function Dialog({ words, services, question, error, busy, confirm, close }: DialogProps): VNode {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const element = dialog.current;
    element?.showModal();
    // Closing the dialog returns the focus to the button that opened it.
    return () => element?.close();
  }, []);
  const name = question?.name ?? '';
  useLayoutEffect(() => {
    if (name !== '') dialog.current?.querySelector('input')?.focus();
  }, [name]);
  const submit = (event: TargetedSubmitEvent<HTMLFormElement>): void => {
    event.preventDefault();
    if (!busy) confirm(String(new FormData(event.currentTarget).get('answer') ?? 'yes'));
  };
  // A confirmed command cannot be withdrawn, so the dialog must not offer that.
  const isConfirmed = question !== undefined && busy === true;
  const subject =
    services?.length === 1 ? services : services === undefined ? [] : [`(${services.length} services)`];
  return (
    <dialog
      id="question"
      ref={dialog}
      aria-labelledby="question-title"
      aria-describedby="question-text"
      onCancel={(event) => isConfirmed && event.preventDefault()}
      onClose={close}
    >
      <form onSubmit={submit}>
        <h2 id="question-title">
          <code>{[...words, ...subject].join(' ')}</code>
        </h2>
        <p id="question-text" class="plan">
          {question?.text ?? (busy && 'Waiting for the cluster…')}
        </p>
        {name !== '' && (
          <label>
            <span>
              Type <strong>{name}</strong> to continue
            </span>
            <input name="answer" autocomplete="off" autocapitalize="off" spellcheck={false} required />
          </label>
        )}
        {error && (
          <p class="error" role="alert">
            <Text text={error} />
          </p>
        )}
        <div class="buttons">
          <button
            type="button"
            class={question?.dangerous ? 'primary' : ''}
            disabled={isConfirmed}
            onClick={close}
          >
            {question ? 'Cancel' : 'Close'}
          </button>
          {question && (
            <button type="submit" class={question.dangerous ? 'danger' : 'primary'} aria-disabled={busy}>
              {isConfirmed ? 'Starting…' : 'Continue'}
            </button>
          )}
        </div>
      </form>
    </dialog>
  );
}

const ORDER_STATES = {
  running: { text: 'Running', tone: 'plain' },
  started: { text: 'Started', tone: 'plain' },
  done: { text: 'Done', tone: 'good' },
  failed: { text: 'Failed', tone: 'bad' },
  canceled: { text: 'Canceled', tone: 'dim' },
} as const;

/**
 * The commands from any browser that are running, or that have finished since the page was opened. Only the latest
 * successful one is shown.
 */
export function Orders({ orders }: { readonly orders: readonly OrderView[] }): VNode {
  const keyOf = ({ id, state, line }: OrderView): string => `${id} ${state} ${line}`;
  const [dismissed, setDismissed] = useState(() =>
    orders.filter(({ state }) => state !== 'running').map(keyOf),
  );
  const run = useContext(PageContext)?.run;
  const lastDone = orders.find(({ state }) => state === 'done');
  const shown = orders.filter(
    (order) => (order.state !== 'done' || order === lastDone) && !dismissed.includes(keyOf(order)),
  );
  return (
    <ul class="orders" aria-label="Commands" aria-live="polite">
      {shown.map((order) => (
        <li key={order.id} class={order.state}>
          <span class={`state ${ORDER_STATES[order.state].tone}`}>{ORDER_STATES[order.state].text}</span>
          <p>
            <code>{order.line}</code> <span class="dim">by {order.who}</span>{' '}
            <span class="result">
              <Text text={order.text} />
            </span>
          </p>
          {run && order.action && (
            <button type="button" onClick={() => run(order.action?.words ?? [])}>
              {order.action.label}
            </button>
          )}
          {run && order.queued > 0 && (
            <button type="button" onClick={() => void request('/orders/cancel', { id: String(order.id) })}>
              Cancel {order.queued} queued
            </button>
          )}
          <button
            type="button"
            class="quiet"
            aria-label={`Dismiss ${order.line}`}
            onClick={() => setDismissed([...dismissed, keyOf(order)])}
          >
            ×
          </button>
        </li>
      ))}
    </ul>
  );
}
