/** The memory of a node's guests: solid for those that it runs, and hatched for those that a failover would add. */
import type { VNode } from 'preact';
import type { MemoryView } from '#src/views/web/model.ts';

export function MemoryBar({ memory }: { readonly memory: MemoryView }): VNode {
  const { capacity, used, afterFailover, text, afterText } = memory;
  const share = (mib: number): string => `${(100 * mib) / Math.max(capacity, afterFailover, 1)}%`;
  const isShort = afterFailover > capacity;
  return (
    <div class={`memory${isShort ? ' short' : ''}`}>
      <div class="bar" aria-hidden="true">
        <span class="used" style={{ width: share(used) }} />
        <span class="added" style={{ width: share(afterFailover - used) }} />
        {isShort && <span class="limit" style={{ left: share(capacity) }} />}
      </div>
      <p class="key used">
        {text}
        <span class="unseen"> of memory in use</span>
      </p>
      {afterText !== '' && (
        <p class="key added">
          {afterText}
          {isShort && ' (not enough memory)'}
        </p>
      )}
    </div>
  );
}
