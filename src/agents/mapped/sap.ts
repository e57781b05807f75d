/** SAPInstance and SAPDatabase: rgmanager had the same agents, so the attributes are the parameters. */
import { passed } from './attribute-kinds.ts';
import type { MappedAttribute, MappedType } from './mapped-type.ts';

const EXITS: readonly MappedAttribute[] = [
  same('PRE_START_USEREXIT', { type: 'path' }),
  same('POST_START_USEREXIT', { type: 'path' }),
  same('PRE_STOP_USEREXIT', { type: 'path' }),
  same('POST_STOP_USEREXIT', { type: 'path' }),
];

export const SAP_INSTANCE: MappedType = {
  type: 'SAPInstance',
  primary: 'InstanceName',
  agent: 'heartbeat:SAPInstance',
  attributes: [
    same('InstanceName', { required: true, unique: true }),
    same('DIR_EXECUTABLE', { type: 'path' }),
    same('DIR_PROFILE', { type: 'path' }),
    same('START_PROFILE'),
    same('START_WAITTIME'),
    same('AUTOMATIC_RECOVER', { type: 'boolean' }),
    same('MONITOR_SERVICES'),
    ...EXITS,
  ],
};

export const SAP_DATABASE: MappedType = {
  type: 'SAPDatabase',
  primary: 'SID',
  agent: 'heartbeat:SAPDatabase',
  attributes: [
    same('SID', { required: true, unique: true }),
    same('DBTYPE', { required: true }),
    same('DIR_EXECUTABLE', { type: 'path' }),
    same('NETSERVICENAME'),
    same('DBJ2EE_ONLY', { type: 'boolean' }),
    same('JAVA_HOME', { type: 'path' }),
    same('STRICT_MONITORING', { type: 'boolean' }),
    same('AUTOMATIC_RECOVER', { type: 'boolean' }),
    same('DIR_BOOTSTRAP', { type: 'path' }),
    same('DIR_SECSTORE', { type: 'path' }),
    same('DB_JARS'),
    ...EXITS,
  ],
};

function same(name: string, rest: Partial<MappedAttribute> = {}): MappedAttribute {
  return passed(name, name, rest);
}
