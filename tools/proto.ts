/** `npm run proto`: generates the types of the messages in proto/picket.proto. */
import { readFileSync, writeFileSync } from 'node:fs';
import protobuf from 'protobufjs';

export const TYPES_FILE = 'src/wire/message-types.d.ts';

/** All other scalars and the enumerations are numbers. */
const SCALARS: Readonly<Record<string, string>> = {
  bool: 'boolean',
  string: 'string',
  bytes: 'Uint8Array',
  uint64: 'WireNumber',
};

const HEADER = `// Generated from proto/picket.proto by \`npm run proto\`. Do not edit.

/** A uint64. protobufjs encodes a number, and decodes it as a Long. */
export type WireNumber = number | { readonly low: number; readonly high: number };

/** A message to encode, in which every field can be omitted. */
export type Draft<T> = T extends string | number | boolean | Uint8Array | WireNumber | null | undefined
  ? T
  : T extends readonly (infer Item)[]
    ? readonly Draft<Item>[]
    : { readonly [Field in keyof T]?: Draft<T[Field]> | undefined };
`;

/** An absent field decodes as its default. That is null for a message, and for a field that is declared optional. */
function typeOf(field: protobuf.Field): string {
  const isMessage = field.resolvedType instanceof protobuf.Type;
  const type = isMessage ? field.type : (SCALARS[field.type] ?? 'number');
  if (field.repeated) return `readonly ${type}[]`;
  return isMessage || field.partOf !== null ? `${type} | null` : type;
}

function declare({ name, fieldsArray, oneofsArray }: protobuf.Type): string {
  // The parser adds a oneof with a leading underscore for each optional field.
  const choices = oneofsArray.filter((oneof) => !oneof.name.startsWith('_'));
  const members = [
    ...fieldsArray.map((field) => `${field.name}: ${typeOf(field)}`),
    ...choices.map(({ name, oneof }) => `${name}: '${oneof.join("' | '")}' | undefined`),
  ];
  return `export interface ${name} {\n${members.map((member) => `  readonly ${member};\n`).join('')}}\n`;
}

export function messageTypes(): string {
  const { root } = protobuf.parse(readFileSync('proto/picket.proto', 'utf8'));
  root.resolveAll();
  const messages = root.define('picket').nestedArray.filter((one) => one instanceof protobuf.Type);
  return [HEADER, ...messages.map(declare)].join('\n');
}

if (import.meta.main) writeFileSync(TYPES_FILE, messageTypes());
