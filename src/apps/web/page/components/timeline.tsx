/** A failover on a time axis: its phases and, on request, the start of each service and all events. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { FailoverDetails, FailoverView } from '#src/views/web/model.ts';
import { usePage } from '../context.ts';
import { useQuery } from '../requests.ts';
import { Empty } from './basics.tsx';
import { EventRows } from './events.tsx';

const TICK_STEPS_S = [0.1, 0.2, 0.5, 1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 1_800, 3_600];
const MAX_TICKS = 6;

export function Timeline({ id, day, text, spans, open }: FailoverView): VNode {
  const [isExpanded, setExpanded] = useState(false);
  const total = Math.max(
    1,
    spans.reduce((sum, { ms }) => sum + ms, 0),
  );
  const step =
    1_000 *
    (TICK_STEPS_S.find((seconds) => seconds * 1_000 * MAX_TICKS >= total) ??
      Math.ceil(total / MAX_TICKS / 3_600_000) * 3_600);
  const ticks = Array.from({ length: Math.floor(total / step) + 1 }, (_, index) => index * step);
  return (
    <article class="timeline">
      <p>
        {day !== '' && <time>{day} </time>}
        {text}
      </p>
      <div class="phases" aria-hidden="true">
        {spans.map(({ name, ms }) => (
          <span key={name} class={name} style={{ width: share(ms, total) }} />
        ))}
      </div>
      <div class="axis" aria-hidden="true">
        {spans.length > 0 &&
          ticks.map((ms) => (
            <span key={ms} style={{ left: share(ms, total) }}>
              {step < 60_000 ? `${Math.round(ms) / 1_000} s` : `${ms / 60_000} min`}
            </span>
          ))}
      </div>
      <ul class="legend">
        {spans.map((span) => (
          <li key={span.name} class={`key ${span.name}`}>
            {span.text}
          </li>
        ))}
        {open && <li class="dim">in progress</li>}
      </ul>
      <details onToggle={(event) => setExpanded(event.currentTarget.open)}>
        <summary>Details</summary>
        {isExpanded && <Details id={id} total={total} />}
      </details>
    </article>
  );
}

function Details({ id, total }: { readonly id: string; readonly total: number }): VNode {
  const reply = useQuery<FailoverDetails>('/story', { id }, usePage().lastEvent);
  if (!reply?.ok) return <Empty>{reply?.error ?? 'Loading…'}</Empty>;
  return (
    <>
      <ul class="starts">
        {reply.body.starts.map(({ service, from, to }) => (
          <li key={service}>
            <span class="start" style={{ left: share(from, total), right: share(total - to, total) }} />
            <span class="label">
              {service} started after {(to / 1_000).toFixed(1)} s
            </span>
          </li>
        ))}
      </ul>
      <EventRows events={reply.body.events} />
    </>
  );
}

function share(ms: number, total: number): string {
  return `${100 * Math.min(1, Math.max(0, ms / total))}%`;
}
