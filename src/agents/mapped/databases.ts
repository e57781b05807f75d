/** The database types: mysql, postgres-8 and the Oracle types. */
import {
  attribute,
  doubtful,
  NAME,
  needless,
  passed,
  refused,
  SERVICE_NAME,
  waitAttribute,
  wrong,
} from './attribute-kinds.ts';
import { given, type MappedAttribute, type MappedType } from './mapped-type.ts';
import { joined } from './servers.ts';

export const MYSQL: MappedType = {
  type: 'mysql',
  agent: 'heartbeat:mysql',
  attributes: [
    NAME,
    passed('config_file', 'config', { type: 'path' }),
    passed('datadir', 'datadir', { type: 'path' }),
    passed('socket', 'socket', { type: 'path' }),
    passed('pid_file', 'pid', { type: 'path' }),
    passed('log_error', 'log', { type: 'path' }),
    passed('user', 'user'),
    passed('binary', 'binary', { type: 'path' }),
    attribute('listen_address', { shapes: 'additional_parameters' }),
    attribute('mysqld_options', { shapes: 'additional_parameters' }),
    waitAttribute('startup_wait', 'start'),
    waitAttribute('shutdown_wait', 'stop'),
    SERVICE_NAME,
  ],
  derived: {
    additional_parameters: (attributes) => {
      const address = given(attributes, 'listen_address');
      const bind = address === undefined ? undefined : `--bind-address=${address}`;
      return joined([bind, given(attributes, 'mysqld_options')]);
    },
  },
  review: (attributes) =>
    given(attributes, 'config_file') === undefined || given(attributes, 'datadir') !== undefined
      ? []
      : [
          doubtful(
            'config_file',
            'the agent overrides the datadir, socket and log settings in the configuration file',
            "set datadir, socket, pid_file and log_error if they differ from the distribution's defaults",
          ),
        ],
};

export const POSTGRES: MappedType = {
  type: 'postgres-8',
  agent: 'heartbeat:pgsql',
  attributes: [
    NAME,
    passed('config_file', 'config', { type: 'path' }),
    attribute('pgdata', { shapes: 'pgdata', type: 'path' }),
    passed('pgctl', 'pgctl', { type: 'path' }),
    passed('psql', 'psql', { type: 'path' }),
    passed('pgport', 'pgport', { type: 'integer' }),
    passed('socketdir', 'socketdir', { type: 'path' }),
    passed('postmaster_user', 'pgdba', { default: 'postgres' }),
    passed('postmaster_options', 'start_opt'),
    waitAttribute('startup_wait', 'start'),
    passed('shutdown_wait', 'stop_escalate', { type: 'integer', stretches: 'stop' }),
    SERVICE_NAME,
  ],
  derived: {
    pgdata: (attributes) =>
      given(attributes, 'pgdata') ?? given(attributes, 'config_file')?.replace(/\/[^/]*$/, ''),
  },
};

const ORACLE_HOME = passed('home', 'home', { type: 'path', required: true });
const ORACLE_USER = passed('user', 'user', { required: true });
const LOCKFILE = needless('lockfile');

export const ORAINSTANCE: MappedType = {
  type: 'orainstance',
  agent: 'heartbeat:oracle',
  attributes: [
    passed('name', 'sid', { required: true }),
    ORACLE_USER,
    ORACLE_HOME,
    passed('shutdown_method', 'shutdown_method'),
    refused('listeners', 'the agent does not start listeners', 'add an <oralistener .../> for each listener'),
    needless('tns_admin'),
    LOCKFILE,
    SERVICE_NAME,
  ],
};

export const ORALISTENER: MappedType = {
  type: 'oralistener',
  agent: 'heartbeat:oralsnr',
  attributes: [
    passed('name', 'listener', { required: true }),
    passed('sid', 'sid', { inherit: 'orainstance%name' }),
    ORACLE_USER,
    ORACLE_HOME,
    passed('tns_admin', 'tns_admin', { type: 'path' }),
    LOCKFILE,
    SERVICE_NAME,
  ],
  review: (attributes) =>
    given(attributes, 'sid') === undefined
      ? [
          wrong(
            'sid',
            'attribute "sid" is missing',
            'specify the SID of the database that the listener serves',
          ),
        ]
      : [],
};

const DB_ATTRIBUTES: readonly MappedAttribute[] = [
  passed('name', 'sid', { required: true }),
  ORACLE_USER,
  ORACLE_HOME,
  LOCKFILE,
  SERVICE_NAME,
];

const LOST_PARTS = 'rgmanager also started Enterprise Manager and iSQL*Plus, but Picket does not';
const BASE_ONLY = 'set type="base", and add a <script .../> for any other components you need';

/** The first part of oracledb, with all its attributes. */
export const ORACLEDB_LISTENER: MappedType = {
  type: 'oracledb',
  agent: 'heartbeat:oralsnr',
  attributes: [
    ...DB_ATTRIBUTES,
    passed('listener_name', 'listener'),
    passed('tns_admin', 'tns_admin', { type: 'path' }),
    attribute('type'),
    refused(
      'vhost',
      'the agents do not accept a host name',
      'set HOST in listener.ora to the address of the service',
    ),
  ],
  review: (attributes) => {
    const type = given(attributes, 'type')?.toLowerCase();
    if (type === undefined) {
      const lost = `without a type, ${LOST_PARTS}`;
      return [doubtful('type', lost, BASE_ONLY)];
    }
    if (/^base(?:-\d+[a-z]?)?$/.test(type)) return [];
    // The default under rgmanager; its tools wrote `10g`.
    if (/^(?:(?:base-)?em(?:-\d+[a-z]?)?|\d+[a-z]?)$/.test(type))
      return [doubtful('type', `with type "${type}", ${LOST_PARTS}`, BASE_ONLY)];
    const message = `type "${type}" includes the application server, which no agent can start`;
    return [wrong('type', message, 'set type="base", and add a <script .../> for the other components')];
  },
};

/** The second part of oracledb. */
export const ORACLEDB_INSTANCE: MappedType = {
  type: 'oracledb',
  agent: 'heartbeat:oracle',
  attributes: DB_ATTRIBUTES,
};
