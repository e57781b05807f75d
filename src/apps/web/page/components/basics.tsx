/** The building blocks of all views. */
import type { ComponentChildren, VNode } from 'preact';
import type { BackupView, Cell, SyncState, Table } from '#src/views/web/model.ts';
import { Link, pathOf } from '../router.tsx';

interface CardProps {
  readonly title: string;
  readonly class?: string;
  /** Shown next to the title. */
  readonly aside?: ComponentChildren;
  readonly children: ComponentChildren;
}

export function Card({ title, aside, children, class: style = '' }: CardProps): VNode {
  return (
    <section class={`card ${style}`} aria-label={title}>
      <div class="card-head">
        <h2>{title}</h2>
        {aside}
      </div>
      {children}
    </section>
  );
}

export function State({ text, tone }: Cell): VNode {
  return <span class={`state ${tone}`}>{text}</span>;
}

export function Empty({ children }: { readonly children: ComponentChildren }): VNode {
  return <p class="dim">{children}</p>;
}

/** `percent` is null while it is unknown. */
export function Progress({
  label,
  percent,
}: {
  readonly label: string;
  readonly percent: number | null;
}): VNode {
  return (
    <span class="progress">
      {percent === null ? (
        <progress key="unknown" aria-label={label} />
      ) : (
        <progress max={100} value={percent} aria-label={label} />
      )}
      {percent !== null && <span>{Math.floor(percent)}%</span>}
    </span>
  );
}

export function Backup({ name, backup }: { readonly name: string; readonly backup: BackupView }): VNode {
  return (
    <>
      <State text={backup.text} tone={backup.tone} />
      {backup.percent !== undefined && <Progress label={`Backup of ${name}`} percent={backup.percent} />}
    </>
  );
}

export function Sync({ name, state }: { readonly name: string; readonly state: SyncState }): VNode {
  return (
    <>
      <State {...state} />
      {state.percent !== undefined && <Progress label={`Resync of ${name}`} percent={state.percent} />}
    </>
  );
}

const MAX_LINKS = 12;

export function ServiceLinks({ ids }: { readonly ids: readonly string[] }): VNode {
  return (
    <span>
      {ids.slice(0, MAX_LINKS).map((id, index) => [
        index > 0 && ', ',
        <Link key={id} href={pathOf('services', id)}>
          {id.slice(id.indexOf(':') + 1)}
        </Link>,
      ])}
      {ids.length > MAX_LINKS && ` and ${ids.length - MAX_LINKS} more`}
    </span>
  );
}

interface GridProps {
  readonly head: readonly string[];
  readonly rows: readonly (readonly ComponentChildren[])[];
  /** Shown instead of a table without rows. */
  readonly empty: string;
}

/** A table. On a phone, each row becomes a block with labeled values. */
export function Grid({ head, rows, empty }: GridProps): VNode {
  if (rows.length === 0) return <Empty>{empty}</Empty>;
  return (
    <table class="grid">
      <thead>
        <tr>
          {head.map((title) => (
            <th key={title} scope="col">
              {title}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row, line) => (
          <tr key={line}>
            {row.map((cell, index) => (
              <td key={head[index]} data-label={head[index]}>
                {cell}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** A table of the command line. */
export function TextGrid({ table, empty }: { readonly table: Table; readonly empty: string }): VNode {
  const rows = table.rows.map((row) =>
    row.map((cell) => (cell.tone === 'plain' ? cell.text : <State key="state" {...cell} />)),
  );
  const head = table.head.map((title) => title.slice(0, 1) + title.slice(1).toLowerCase());
  return <Grid head={head} rows={rows} empty={empty} />;
}

/** A list of labeled values. Empty values are omitted. */
export function Facts({ facts }: { readonly facts: Readonly<Record<string, ComponentChildren>> }): VNode {
  return (
    <dl class="facts">
      {Object.entries(facts).map(([label, value]) =>
        value ? (
          <div key={label}>
            <dt>{label}</dt>
            <dd>{value}</dd>
          </div>
        ) : null,
      )}
    </dl>
  );
}

interface SelectProps {
  readonly label: string;
  readonly value: string | undefined;
  /** The values with their labels. The first one is the empty value. */
  readonly options: readonly (readonly [value: string, label: string])[];
  readonly onChange: (value: string) => void;
}

export function Select({ label, value = '', options, onChange }: SelectProps): VNode {
  return (
    <select aria-label={label} value={value} onChange={(event) => onChange(event.currentTarget.value)}>
      {options.map(([key, text]) => (
        <option key={key} value={key}>
          {text}
        </option>
      ))}
    </select>
  );
}

export function Search({ label, value = '', onChange }: Omit<SelectProps, 'options'>): VNode {
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={label}
      value={value}
      autocomplete="off"
      spellcheck={false}
      onInput={(event) => onChange(event.currentTarget.value)}
    />
  );
}
