/** The refusal of a feature that waits for the upgrade of all nodes. */

/** Returns undefined if all nodes are upgraded. `action` is a noun phrase, such as "Changing the backup schedule". */
export function upgradeRefusal(action: string, nodes: readonly string[] = []): string | undefined {
  if (nodes.length === 0) return undefined;
  return `${action} requires the same release of Picket on all nodes. Upgrade ${nodes.join(', ')} first`;
}

/** Refuses a cluster.xml that these nodes cannot read. They would report only an unknown element, or nothing if offline. */
export function unreadableRefusal(
  config: { readonly backup?: unknown },
  nodes: readonly string[],
): string | undefined {
  return config.backup === undefined ? undefined : upgradeRefusal('The element <backup>', nodes);
}
