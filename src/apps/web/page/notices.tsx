/** Notices that replace the page, or appear above it, when no current data is available. */
import type { VNode } from 'preact';
import type { PageView } from '#src/views/web/model.ts';
import { Text } from './components/rich-text.tsx';
import type { ConnectionState } from './connection.ts';
import { peerAddress } from './other-nodes.ts';

export function NoLink({ reason }: { readonly reason: string }): VNode {
  return (
    <main class="message">
      <h1>Picket</h1>
      <p>{reason}</p>
      <pre>picket web</pre>
      <p>
        For read-only access, run <code>picket web --read-only</code>
      </p>
      <p>
        <label>
          If you have a link from any node of this cluster, paste it here:{' '}
          <input
            type="text"
            autocomplete="off"
            onInput={({ currentTarget: field }) => {
              const [token] = /#[\w-]{43}$/.exec(field.value.trim()) ?? [];
              if (token === undefined) return;
              field.value = '';
              location.replace(token);
            }}
          />
        </label>
      </p>
    </main>
  );
}

export function Outage({
  live,
  connected,
  token,
  session,
}: Pick<ConnectionState, 'live' | 'connected' | 'token' | 'session'>): VNode | null {
  const { problem, view } = live ?? {};
  if (connected && !problem) return null;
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
        </p>
      )}
      {view && session && <OtherNodes view={view} token={token} port={session.port} />}
      <p>
        To see the cause, run <code>picket status</code> as root on {view?.node ?? 'that host'}.
      </p>
      <p>The page reconnects automatically.{view && ` The data below is from ${view.clock}.`}</p>
    </div>
  );
}

/** `token` is undefined for a local link, and empty if this tab has only the cookie. */
function OtherNodes({
  view,
  token,
  port,
}: {
  readonly view: PageView;
  readonly token: string | undefined;
  readonly port: number;
}): VNode | null {
  // A node that was already down is no alternative.
  const peers = view.nodes.flatMap(({ name, local, isMember }) => (local || !isMember ? [] : name));
  const [first] = peers;
  if (first === undefined) return null;
  if (token === undefined)
    return (
      <p>
        For the current status, run <code>picket web</code> on {peers.join(' or ')}.
      </p>
    );
  if (/^(?:localhost|127\.[\d.]+|\[::1\])$/.test(location.hostname))
    return (
      <p>
        Your link also works on {peers.join(' and ')}. Close your SSH tunnel, and run{' '}
        <code>{`ssh -L ${location.port}:127.0.0.1:${port} ${first}`}</code> to continue in this tab.
      </p>
    );
  const links = peers.flatMap((peer) => {
    const address = peerAddress(location.href, view.node, peer);
    if (address === undefined) return [];
    // The token is added only on a click, so that "Copy link address" does not disclose it.
    const open = (event: Event): void => {
      event.preventDefault();
      location.assign(token === '' ? address : `${address}#${token}`);
    };
    return [
      ' ',
      <a key={peer} href={address} onClick={open}>
        Continue on {peer}
      </a>,
    ];
  });
  return (
    <p>
      Your link also works on {peers.join(' and ')}.
      {links.length > 0
        ? links
        : " Unless this address moves there, open that node's page and paste the link."}
    </p>
  );
}
