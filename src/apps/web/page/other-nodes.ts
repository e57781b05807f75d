/** Derives the address of another node's page from the address of this page. */

/**
 * Returns the page's address with the peer's name in place of this node's, or undefined if the address does not name this
 * node. It requires TLS, because the browser then passes the token only to a server with a certificate for the peer.
 */
export function peerAddress(here: string, node: string, peer: string): string | undefined {
  const url = new URL(here);
  const [label, ...domain] = url.hostname.split('.');
  const [nodeLabel, peerLabel] = [node, peer].map((name) => name.toLowerCase().split('.')[0]);
  if (url.protocol !== 'https:' || label !== nodeLabel || !/^[a-z][\w.-]*$/i.test(peer)) return undefined;
  url.hostname = url.hostname === node.toLowerCase() ? peer : [peerLabel, ...domain].join('.');
  return url.href;
}
