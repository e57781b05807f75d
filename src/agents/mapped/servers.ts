/** Web, DNS and directory server types: apache, named, openldap, tomcat-5 and tomcat-6. */
import type { AttributeFinding } from '#src/config/agent.ts';
import type { Attributes } from '../attributes.ts';
import {
  attribute,
  doubtful,
  ignored,
  passed,
  refused,
  SERVICE_NAME,
  waitAttribute,
  wrong,
} from './attribute-kinds.ts';
import { given, type MappedType } from './mapped-type.ts';

const NAME = attribute('name', 'Name of the resource.', { required: true });

export const APACHE: MappedType = {
  type: 'apache',
  primary: 'name',
  summary:
    'An Apache web server with its own configuration. The monitor requests the status page (mod_status).',
  agent: 'heartbeat:apache',
  attributes: [
    NAME,
    attribute('server_root', 'ServerRoot directory, and the base for a relative `config_file`.', {
      shapes: 'configfile',
      type: 'path',
    }),
    attribute('config_file', "Configuration file. Defaults to the distribution's file.", {
      shapes: 'configfile',
    }),
    passed('httpd', 'httpd', "Path to the httpd binary. Defaults to the distribution's binary.", {
      type: 'path',
    }),
    attribute('httpd_options', 'Additional options for httpd.', { shapes: 'options' }),
    passed(
      'statusurl',
      'statusurl',
      'URL that the monitor requests. Defaults to http://localhost:PORT/server-status.',
    ),
    passed('testregex', 'testregex', 'Regular expression that the response must match.'),
    waitAttribute('shutdown_wait', 'stop'),
    SERVICE_NAME,
  ],
  derived: {
    configfile: (attributes) => {
      const file = given(attributes, 'config_file');
      const root = given(attributes, 'server_root');
      if (root === undefined && file === undefined) return undefined;
      return below(root ?? '/etc/httpd', file ?? 'conf/httpd.conf');
    },
    options: (attributes) => {
      const root = given(attributes, 'server_root');
      const own = given(attributes, 'httpd_options');
      return joined([root === undefined ? undefined : `-d ${root}`, own]);
    },
  },
};

export const NAMED: MappedType = {
  type: 'named',
  primary: 'name',
  summary: 'The BIND name server. The monitor queries it for localhost.',
  agent: 'heartbeat:named',
  attributes: [
    NAME,
    passed('config_file', 'named_config', 'Configuration file. Defaults to the built-in path of named.', {
      type: 'path',
    }),
    passed('named_options', 'named_options', 'Additional options for named.'),
    passed('named_user', 'named_user', 'User to run the server as. Use bind on Debian.', {
      default: 'named',
    }),
    passed('named_pidfile', 'named_pidfile', 'PID file.', { type: 'path' }),
    passed('monitor_request', 'monitor_request', 'Name that the monitor resolves.'),
    passed('monitor_response', 'monitor_response', 'Response that the monitor expects.'),
    passed('monitor_ip', 'monitor_ip', 'Address that the monitor queries.'),
    ignored('named_working_dir', 'set "directory" in the configuration file'),
    ignored('update_source', 'set transfer-source and notify-source in the configuration file'),
    refused(
      'named_sdb',
      'BIND no longer supports SDB drivers',
      'configure the database as a DLZ in config_file',
    ),
    waitAttribute('shutdown_wait', 'stop'),
    SERVICE_NAME,
  ],
};

export const OPENLDAP: MappedType = {
  type: 'openldap',
  primary: 'name',
  summary: 'The OpenLDAP directory server, slapd.',
  agent: 'heartbeat:slapd',
  attributes: [
    NAME,
    passed('config_file', 'config', 'Path to slapd.conf or the slapd.d directory.', { type: 'path' }),
    passed('url_list', 'services', 'Space-separated URLs to listen on.', { default: 'ldap:///' }),
    passed('slapd_options', 'parameters', 'Additional options for slapd.'),
    passed('user', 'user', 'User to run the server as.'),
    passed('group', 'group', 'Group to run the server as.'),
    passed('shutdown_wait', 'stop_escalate', 'Seconds between SIGTERM and SIGKILL during a stop.', {
      type: 'integer',
      stretches: 'stop',
    }),
    SERVICE_NAME,
  ],
};

const TOMCAT_LATEST: MappedType = {
  type: 'tomcat-6',
  primary: 'name',
  summary: 'Any version of Tomcat. The monitor requests a page.',
  agent: 'heartbeat:tomcat',
  attributes: [
    NAME,
    passed('catalina_home', 'catalina_home', 'Tomcat installation directory.', {
      type: 'path',
      default: '/usr/share/tomcat10',
    }),
    passed('java_home', 'java_home', 'Java installation directory.', {
      type: 'path',
      default: '/usr/lib/jvm/default-java',
    }),
    passed('catalina_base', 'catalina_base', 'Instance directory. Defaults to catalina_home.', {
      type: 'path',
    }),
    passed('catalina_options', 'catalina_opts', 'Options for Java.'),
    passed('tomcat_user', 'tomcat_user', 'User to run the server as. Defaults to root.'),
    passed('statusurl', 'statusurl', 'URL that the monitor requests. Defaults to http://127.0.0.1:8080.'),
    attribute(
      'config_file',
      "Tomcat settings file on RHEL. It is not read, so use the attributes above instead. Any path other than the distribution's default is an error.",
    ),
    passed('shutdown_wait', 'max_stop_time', 'Seconds to wait for a stop before sending SIGKILL.', {
      type: 'integer',
      stretches: 'stop',
    }),
    SERVICE_NAME,
  ],
  // The agent names its log and its files after this parameter.
  derived: { tomcat_name: (_, name) => name },
};

export const TOMCATS: readonly MappedType[] = ['5', '6'].map((version) => ({
  ...TOMCAT_LATEST,
  type: `tomcat-${version}`,
  review: (attributes) => reviewSettings(attributes, `/etc/tomcat${version}/tomcat${version}.conf`),
}));

/** Validates `config_file`. The distribution's default file, which rgmanager always read, causes only a warning. */
function reviewSettings(attributes: Attributes, usual: string): readonly AttributeFinding[] {
  const file = given(attributes, 'config_file');
  if (file === undefined) return [];
  const remedy =
    'move its settings to catalina_home, catalina_base, java_home, catalina_options and tomcat_user';
  if (file === usual) return [doubtful('config_file', `${file} is ignored`, remedy)];
  const why = 'the installed Tomcat uses the settings of a different version';
  return [wrong('config_file', `config_file is not supported: ${why}`, remedy)];
}

/** Resolves a relative `path` against the directory. */
function below(directory: string, path: string): string {
  return path.startsWith('/') ? path : `${directory.replace(/\/+$/, '')}/${path}`;
}

/** Joins the defined values with spaces. Returns undefined if there are none. */
export function joined(parts: readonly (Attributes[string] | undefined)[]): string | undefined {
  const all = parts.filter((part) => part !== undefined);
  return all.length === 0 ? undefined : all.join(' ');
}
