/** Web, DNS and directory server types: apache, named, openldap, tomcat-5 and tomcat-6. */
import type { AttributeFinding } from '#src/config/agent.ts';
import type { Attributes } from '../attributes.ts';
import {
  attribute,
  doubtful,
  ignored,
  NAME,
  passed,
  refused,
  SERVICE_NAME,
  waitAttribute,
  wrong,
} from './attribute-kinds.ts';
import { given, type MappedType } from './mapped-type.ts';

export const APACHE: MappedType = {
  type: 'apache',
  agent: 'heartbeat:apache',
  attributes: [
    NAME,
    attribute('server_root', { shapes: 'configfile', type: 'path' }),
    attribute('config_file', { shapes: 'configfile' }),
    passed('httpd', 'httpd', { type: 'path' }),
    attribute('httpd_options', { shapes: 'options' }),
    passed('statusurl', 'statusurl'),
    passed('testregex', 'testregex'),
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
  agent: 'heartbeat:named',
  attributes: [
    NAME,
    passed('config_file', 'named_config', { type: 'path' }),
    passed('named_options', 'named_options'),
    passed('named_user', 'named_user', { default: 'named' }),
    passed('named_pidfile', 'named_pidfile', { type: 'path' }),
    passed('monitor_request', 'monitor_request'),
    passed('monitor_response', 'monitor_response'),
    passed('monitor_ip', 'monitor_ip'),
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
  agent: 'heartbeat:slapd',
  attributes: [
    NAME,
    passed('config_file', 'config', { type: 'path' }),
    passed('url_list', 'services', { default: 'ldap:///' }),
    passed('slapd_options', 'parameters'),
    passed('user', 'user'),
    passed('group', 'group'),
    passed('shutdown_wait', 'stop_escalate', { type: 'integer', stretches: 'stop' }),
    SERVICE_NAME,
  ],
};

const TOMCAT_LATEST: MappedType = {
  type: 'tomcat-6',
  agent: 'heartbeat:tomcat',
  attributes: [
    NAME,
    passed('catalina_home', 'catalina_home', { type: 'path', default: '/usr/share/tomcat10' }),
    passed('java_home', 'java_home', { type: 'path', default: '/usr/lib/jvm/default-java' }),
    passed('catalina_base', 'catalina_base', { type: 'path' }),
    passed('catalina_options', 'catalina_opts'),
    passed('tomcat_user', 'tomcat_user'),
    passed('statusurl', 'statusurl'),
    attribute('config_file'),
    passed('shutdown_wait', 'max_stop_time', { type: 'integer', stretches: 'stop' }),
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
