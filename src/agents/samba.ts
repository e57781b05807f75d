/** The samba (RHEL 6) and smb (RHEL 5) types, which run the distribution's Samba as a systemd unit. */
import type { Agent, AttributeFinding, Operation } from '#src/config/agent.ts';
import type { Attributes } from './attributes.ts';
import { attribute, ignored, needless, refused, SERVICE_NAME, wrong } from './mapped/attribute-kinds.ts';
import { given } from './mapped/mapped-type.ts';
import { createSystemdAgent } from './systemd.ts';

const CONFIG = '/etc/samba/smb.conf';
const OWN_PROGRAM =
  'to run a second instance, use <process name="smb" command="exec smbd --foreground --no-process-group -s FILE"/>';

const COMMON = [
  attribute('name', { required: true }),
  attribute('unit', { default: 'smbd.service' }),
  SERVICE_NAME,
];

export function createSambaAgents(): { readonly samba: Agent; readonly smb: Agent } {
  const unit = createSystemdAgent(unitOf);
  const samba: Agent = {
    ...unit,
    type: 'samba',
    attributes: [
      ...COMMON,
      attribute('config_file', { default: CONFIG }),
      refused(
        'smbd_options',
        'the unit has its own options',
        `set them in /etc/default/samba; ${OWN_PROGRAM}`,
      ),
      ignored('nmbd_options', 'nmbd is not started; add <systemd name="nmbd"/> to serve NetBIOS names'),
      needless('shutdown_wait'),
    ],
    review: reviewConfig,
  };
  const smb: Agent = {
    ...unit,
    type: 'smb',
    attributes: [...COMMON, ignored('workgroup', `set it in ${CONFIG}`)],
  };
  return { samba, smb };
}

function reviewConfig(attributes: Attributes): readonly AttributeFinding[] {
  if ((given(attributes, 'config_file') ?? CONFIG) === CONFIG) return [];
  return [wrong('config_file', `the distribution's unit reads only ${CONFIG}`, OWN_PROGRAM)];
}

function unitOf(resource: Operation['resource']): string {
  const unit = given(resource.attributes, 'unit') ?? 'smbd.service';
  return unit.includes('.') ? unit : `${unit}.service`;
}
