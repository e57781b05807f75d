/** The fence agent of test/daemon. It is a real program that powers off a node by killing the node's processes. */
import { rename, writeFile } from 'node:fs/promises';

/** The agent's behavior from its next call on. In any unknown mode it prints garbage and exits with code 3. */
export type FenceMode = 'works' | 'hangs' | 'refuses' | 'garbage';

/**
 * Parameters arrive on stdin (`plug` is the node name). The files `power-NODE`, `mode` and `calls` are in `directory`.
 * The "off" action kills the daemon and every process that has the node's name in its environment.
 */
export async function writeFenceAgent(directory: string, cluster: string): Promise<string> {
  const path = `${directory}/fence`;
  const script = `#!/bin/bash
cd '${directory}' || exit 1
declare -A given
while IFS='=' read -r key value; do given[$key]=$value; done
node=\${given[plug]} action=\${given[action]}
echo "$action $node" >> calls
case $action in metadata)
  echo '<resource-agent name="fence"><parameters><parameter name="plug"/></parameters>'
  echo '<actions><action name="on"/><action name="off"/><action name="status"/><action name="metadata"/></actions></resource-agent>'
  exit 0 ;;
esac
case $(cat mode) in
  works) ;;
  hangs) trap '' TERM; while :; do sleep 1; done ;;
  refuses) echo 'Failed: Login failed' >&2; exit 1 ;;
  *) head -c 4096 /dev/urandom; exit 3 ;;
esac
case $action in
  off)
    echo off > "power-$node"
    read -r pid < "$node/pid" && kill -KILL "$pid"
    for of in $(grep -lzsx 'PICKET_CLUSTER=${cluster}' /proc/[0-9]*/environ); do
      grep -qzsx "PICKET_NODE=$node" "$of" && of=\${of%/environ} && kill -KILL "\${of#/proc/}"
    done
    exit 0 ;;
  on) echo on > "power-$node"; exit 0 ;;
  status|monitor) [ "$(cat "power-$node" 2>/dev/null)" = off ] && exit 2; exit 0 ;;
esac
exit 1
`;
  await writeFile(path, script, { mode: 0o755 });
  await setFenceMode(directory, 'works');
  return path;
}

/** Replaces the file atomically, because a concurrent agent would otherwise read an empty mode. */
export async function setFenceMode(directory: string, mode: FenceMode): Promise<void> {
  await writeFile(`${directory}/mode.new`, mode);
  await rename(`${directory}/mode.new`, `${directory}/mode`);
}
