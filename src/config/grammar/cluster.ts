/** The grammar of the whole file, from `<cluster>` down. */
import { BACKUP } from './backup.ts';
import { CMAN, HEARTBEAT, WITNESS } from './links.ts';
import { CLUSTERNODES, FENCE_DAEMON, FENCEDEVICES } from './nodes.ts';
import { ALERT, NOTIFY } from './notify.ts';
import { element, ignoring, integer, must, NAME, stands } from './rules.ts';
import { RM } from './services.ts';
import { BMC_TIMER, WATCHDOG } from './watchdog.ts';

const OWN = 'Picket handles this automatically';
const OPENAIS = 'it applied only to openais';

export const CLUSTER = element(
  {
    name: must(NAME),
    config_version: must(integer(1, 2 ** 32 - 1)),
    ...ignoring({ alias: 'Picket uses only the cluster name' }),
  },
  {
    children: {
      heartbeat: stands('optional', HEARTBEAT),
      cman: stands('any', CMAN),
      witness: stands('optional', WITNESS),
      clusternodes: stands('some', CLUSTERNODES),
      fencedevices: stands('any', FENCEDEVICES),
      fence_daemon: stands('any', FENCE_DAEMON),
      alert: stands('any', ALERT),
      notify: stands('any', NOTIFY),
      watchdog: stands('optional', WATCHDOG),
      bmc_timer: stands('optional', BMC_TIMER),
      backup: stands('optional', BACKUP),
      rm: stands('any', RM),
    },
    ignored: {
      totem: 'configure timings and links in <heartbeat>',
      quorumd: 'quorum disks are not supported; use a <witness> on a third host as a tiebreaker',
      logging: 'logs go to the journal; set PICKET_LOG in the environment of picketd',
      dlm: OWN,
      gfs_controld: OWN,
      group: OWN,
      clvmd: OWN,
      uidgid: OWN,
      gulm: 'it configured the RHEL 4 lock manager',
      aisexec: OPENAIS,
      amf: OPENAIS,
      event: OPENAIS,
      fence_xvmd: 'run fence_virtd if the nodes are virtual machines',
    },
  },
);
