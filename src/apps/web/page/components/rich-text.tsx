/** Text that contains commands. A click runs a command if the page supports it, and copies it otherwise. */
import type { VNode } from 'preact';
import { useContext, useState } from 'preact/hooks';
import type { Command, RichText } from '#src/views/web/model.ts';
import { PageContext } from '../context.ts';

export function Text({ text }: { readonly text: RichText }): VNode {
  return (
    <>{text.map((part) => (typeof part === 'string' ? part : <CommandButton key={part.line} {...part} />))}</>
  );
}

function CommandButton({ line, words, on, given, dangerous }: Command): VNode {
  const run = useContext(PageContext)?.run;
  const [isCopied, setCopied] = useState(false);
  if (given && run !== undefined)
    return (
      <button
        type="button"
        class={`command ${dangerous ? 'subdued' : 'runnable'}`}
        title="Run this command"
        onClick={() => run(words)}
      >
        {line}
      </button>
    );
  const copy = (): void => void navigator.clipboard?.writeText(line).then(() => setCopied(true));
  return (
    <button
      type="button"
      class={`command${isCopied ? ' copied' : ''}`}
      title={`Copy this command, then run it in a terminal${on === undefined ? '' : ` on ${on}`}`}
      onClick={copy}
      onBlur={() => setCopied(false)}
    >
      {line}
    </button>
  );
}
