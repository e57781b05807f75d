/** The database types: mysql, postgres-8 and the Oracle types. */
import {
  attribute,
  doubtful,
  needless,
  passed,
  refused,
  SERVICE_NAME,
  waitAttribute,
  wrong,
} from './attribute-kinds.ts';
import { given, type MappedAttribute, type MappedType } from './mapped-type.ts';
import { joined } from './servers.ts';

const NAME = attribute('name', 'Name of the resource.', { required: true });

export const MYSQL: MappedType = {
  type: 'mysql',
  primary: 'name',
  summary: 'MySQL or MariaDB.',
  agent: 'heartbeat:mysql',
  attributes: [
    NAME,
    passed('config_file', 'config', "Configuration file. Defaults to the distribution's file.", {
      type: 'path',
    }),
    passed('datadir', 'datadir', 'Data directory. Defaults to /var/lib/mysql.', { type: 'path' }),
    passed('socket', 'socket', "Unix socket. Defaults to the distribution's path.", { type: 'path' }),
    passed('pid_file', 'pid', "PID file. Defaults to the distribution's path.", { type: 'path' }),
    passed('log_error', 'log', "Error log. Defaults to the distribution's path.", { type: 'path' }),
    passed('user', 'user', 'User to run the server as. Defaults to mysql.'),
    passed('binary', 'binary', 'Path to mysqld_safe. By default, PATH is searched.', { type: 'path' }),
    attribute('listen_address', 'Address to listen on.', { shapes: 'additional_parameters' }),
    attribute('mysqld_options', 'Additional options for mysqld.', { shapes: 'additional_parameters' }),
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
  primary: 'name',
  summary: 'Any version of PostgreSQL. The monitor queries the database.',
  agent: 'heartbeat:pgsql',
  attributes: [
    NAME,
    passed(
      'config_file',
      'config',
      'Configuration file. Defaults to postgresql.conf in the data directory.',
      {
        type: 'path',
      },
    ),
    attribute(
      'pgdata',
      'Data directory. Defaults to the directory of config_file, or else /var/lib/pgsql/data.',
      {
        shapes: 'pgdata',
        type: 'path',
      },
    ),
    passed('pgctl', 'pgctl', 'Path to pg_ctl, such as /usr/lib/postgresql/15/bin/pg_ctl on Debian.', {
      type: 'path',
    }),
    passed('psql', 'psql', 'Path to the matching version of psql.', { type: 'path' }),
    passed('pgport', 'pgport', 'Port that the monitor connects to. Defaults to 5432.', { type: 'integer' }),
    passed('socketdir', 'socketdir', 'Socket directory, if the configuration file sets one.', {
      type: 'path',
    }),
    passed('postmaster_user', 'pgdba', 'User to run the server as.', { default: 'postgres' }),
    passed('postmaster_options', 'start_opt', 'Additional options for the server.'),
    waitAttribute('startup_wait', 'start'),
    passed(
      'shutdown_wait',
      'stop_escalate',
      'Seconds before a fast shutdown escalates to an immediate one.',
      {
        type: 'integer',
        stretches: 'stop',
      },
    ),
    SERVICE_NAME,
  ],
  derived: {
    pgdata: (attributes) =>
      given(attributes, 'pgdata') ?? given(attributes, 'config_file')?.replace(/\/[^/]*$/, ''),
  },
};

const ORACLE_HOME = passed('home', 'home', 'ORACLE_HOME.', { type: 'path', required: true });
const ORACLE_USER = passed('user', 'user', 'The owner of the installation.', { required: true });
const LOCKFILE = needless('lockfile', 'Picket never runs concurrent operations on a resource');

export const ORAINSTANCE: MappedType = {
  type: 'orainstance',
  primary: 'name',
  summary: 'An Oracle database instance, without its listeners.',
  agent: 'heartbeat:oracle',
  attributes: [
    passed('name', 'sid', 'The SID.', { required: true }),
    ORACLE_USER,
    ORACLE_HOME,
    passed('shutdown_method', 'shutdown_method', 'Shutdown method: immediate or checkpoint/abort.'),
    refused('listeners', 'the agent does not start listeners', 'add an <oralistener .../> for each listener'),
    needless('tns_admin', 'only listeners need it'),
    LOCKFILE,
    SERVICE_NAME,
  ],
};

export const ORALISTENER: MappedType = {
  type: 'oralistener',
  primary: 'name',
  summary: 'An Oracle database listener.',
  agent: 'heartbeat:oralsnr',
  attributes: [
    passed('name', 'listener', 'Name of the listener.', { required: true }),
    passed(
      'sid',
      'sid',
      'SID of the database that the monitor checks. Required unless inherited from an enclosing orainstance. rgmanager did not need it.',
      { inherit: 'orainstance%name' },
    ),
    ORACLE_USER,
    ORACLE_HOME,
    passed('tns_admin', 'tns_admin', 'Directory containing listener.ora and tnsnames.ora.', { type: 'path' }),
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
  passed('name', 'sid', 'The SID.', { required: true }),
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
  primary: 'name',
  summary: 'An Oracle database. The listener starts first, then the instance.',
  agent: 'heartbeat:oralsnr',
  attributes: [
    ...DB_ATTRIBUTES,
    passed('listener_name', 'listener', 'Name of the listener. Defaults to LISTENER.'),
    passed('tns_admin', 'tns_admin', 'Directory containing listener.ora and tnsnames.ora.', { type: 'path' }),
    attribute(
      'type',
      'Installation type: base, optionally with a version (base-11g). Other components are not started, including those that rgmanager started by default.',
    ),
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
  primary: 'name',
  summary: '',
  agent: 'heartbeat:oracle',
  attributes: DB_ATTRIBUTES,
};
