/** Recognizes that ssh has refused a changed host key. Its last line reports only that the verification failed. */

/** Returns the host as it is written in known_hosts. */
export function hostWithChangedKey(errors: string): string | undefined {
  return /host key for ([\w.:%[\]-]+) has changed/i.exec(errors)?.[1];
}

export function changedKeyText(host: string): string {
  return `the host key of ${host} has changed. If that host was reinstalled, run ssh-keygen -R '${host}'`;
}
