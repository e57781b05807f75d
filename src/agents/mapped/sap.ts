/** SAPInstance and SAPDatabase: rgmanager had the same agents, so the attributes are the parameters. */
import { passed } from './attribute-kinds.ts';
import type { MappedAttribute, MappedType } from './mapped-type.ts';

const EXITS: readonly MappedAttribute[] = [
  same('PRE_START_USEREXIT', 'Program to run before a start.', { type: 'path' }),
  same('POST_START_USEREXIT', 'Program to run after a start.', { type: 'path' }),
  same('PRE_STOP_USEREXIT', 'Program to run before a stop.', { type: 'path' }),
  same('POST_STOP_USEREXIT', 'Program to run after a stop.', { type: 'path' }),
];

export const SAP_INSTANCE: MappedType = {
  type: 'SAPInstance',
  primary: 'InstanceName',
  summary: 'An instance of an SAP system.',
  agent: 'heartbeat:SAPInstance',
  attributes: [
    same('InstanceName', 'SID, instance and virtual host, e.g. P01_DVEBMGS00_sapp01ci.', {
      required: true,
      unique: true,
    }),
    same('DIR_EXECUTABLE', 'Directory containing sapstartsrv and sapcontrol.', { type: 'path' }),
    same('DIR_PROFILE', 'Directory containing the start profile.', { type: 'path' }),
    same('START_PROFILE', 'Name of the start profile.'),
    same('START_WAITTIME', 'Seconds to wait before verifying a start, even if some services are not up yet.'),
    same('AUTOMATIC_RECOVER', 'Clean up and retry after a failed start.', { type: 'boolean' }),
    same('MONITOR_SERVICES', 'Services to monitor, separated by |.'),
    ...EXITS,
  ],
};

export const SAP_DATABASE: MappedType = {
  type: 'SAPDatabase',
  primary: 'SID',
  summary: 'The database of an SAP system.',
  agent: 'heartbeat:SAPDatabase',
  attributes: [
    same('SID', 'SAP system ID, such as P01.', { required: true, unique: true }),
    same('DBTYPE', 'Database type: ORA, DB6, ADA, SYB or HDB.', { required: true }),
    same('DIR_EXECUTABLE', 'Directory containing the SAP kernel executables.', { type: 'path' }),
    same('NETSERVICENAME', 'Name of the Oracle listener.'),
    same('DBJ2EE_ONLY', 'Set this if the database has no ABAP stack.', { type: 'boolean' }),
    same('JAVA_HOME', 'Java installation to use with DBJ2EE_ONLY.', { type: 'path' }),
    same('STRICT_MONITORING', 'Also monitor the database at the application level.', { type: 'boolean' }),
    same('AUTOMATIC_RECOVER', 'Recover the database after a failed start.', { type: 'boolean' }),
    same('DIR_BOOTSTRAP', 'Bootstrap directory of the Java stack.', { type: 'path' }),
    same('DIR_SECSTORE', 'Secure store directory of the Java stack.', { type: 'path' }),
    same('DB_JARS', 'The JDBC driver.'),
    ...EXITS,
  ],
};

function same(name: string, doc: string, rest: Partial<MappedAttribute> = {}): MappedAttribute {
  return passed(name, name, doc, rest);
}
