/** Reads DRBD's configuration of this host through drbdadm, which needs no kernel module for that. */
import { type AskPorts, askAsRoot, tellAsRoot } from '../ask-host.ts';
import { type Complaint, error } from './complaint.ts';
import { type DrbdDefinition, parseDefinitions } from './definitions.ts';

/** Names of the resources that drbdadm takes for this host's; undefined without an answer. */
export async function listResources(ports: AskPorts): Promise<readonly string[] | undefined> {
  const told = await askAsRoot(ports, 'drbdadm', ['sh-resources']);
  return told?.split(/\s+/).filter((name) => name !== '');
}

export interface ReadDefinitions {
  /** All that the files define, also for other hosts; undefined where drbdadm does not tell. */
  readonly definitions: readonly DrbdDefinition[] | undefined;
  /** Why it does not; empty where it gave no answer at all. */
  readonly complaints: readonly Complaint[];
}

export async function readDefinitions(ports: AskPorts): Promise<ReadDefinitions> {
  const told = await tellAsRoot(ports, 'drbdadm', ['dump-xml']);
  if (told === undefined) return { definitions: undefined, complaints: [] };
  const { code, stdout, stderr } = told;
  const definitions = code === 0 ? parseDefinitions(stdout) : undefined;
  return { definitions, complaints: definitions === undefined ? [whyUnread(code, stderr)] : [] };
}

function whyUnread(code: number, stderr: string): Complaint {
  if (code === 0)
    return error(
      'what drbdadm dump-xml prints on this host is not understood: DRBD is not checked',
      'see drbdadm dump',
    );
  if (code === 127) return error('this host has no drbdadm', 'apt-get install drbd-utils');
  // The words beside the place may quote a secret.
  const place = /^(\S+:\d+): /m.exec(stderr)?.[1];
  return error(
    `drbdadm refuses the configuration of this host${place === undefined ? '' : ` at ${place}`}, and brings no resource up`,
    'drbdadm dump tells why',
  );
}
