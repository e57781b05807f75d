/** Notices that replace the page, or appear above it, when no current data is available. */
import type { VNode } from 'preact';
import type { Live } from '#src/views/web/model.ts';
import { Text } from './components/rich-text.tsx';

export function NoLink({ reason }: { readonly reason: string }): VNode {
  return (
    <main class="message">
      <h1>Picket</h1>
      <p>{reason}</p>
      <pre>picket web</pre>
      <p>
        For read-only access, run <code>picket web --read-only</code>
      </p>
    </main>
  );
}

export function Outage({
  live,
  connected,
}: {
  readonly live: Live | undefined;
  readonly connected: boolean;
}): VNode | null {
  const { problem, view } = live ?? {};
  if (connected && !problem) return null;
  const others = view?.nodes.flatMap(({ name, local }) => (local ? [] : name)) ?? [];
  return (
    <div class="banner">
      {connected && problem ? (
        <p>
          {view && <strong>{view.node}: </strong>}
          <Text text={problem} />
        </p>
      ) : (
        <p>
          <strong>No connection to picket-web{view && ` on ${view.node}`}.</strong>
          {others.length > 0 && (
            <>
              {' '}
              For the current status, run <code>picket web</code> on {others.join(' or ')}.
            </>
          )}
        </p>
      )}
      <p>
        If picketd does not start, run <code>picket status</code> as root on {view?.node ?? 'that host'} to
        see the cause.
      </p>
      <p>The page reconnects automatically.{view && ` The data below is from ${view.clock}.`}</p>
    </div>
  );
}
