/** Coalesces repeated calls from promises that resolve together. */

/** The first call of a burst runs `work` immediately. Any further calls run it once more, right after the burst. */
export function oncePerBurst(work: () => void): () => void {
  let calls = 0;
  return () => {
    calls += 1;
    if (calls > 1) return;
    queueMicrotask(() => {
      const isOwed = calls > 1;
      calls = 0;
      if (isOwed) work();
    });
    work();
  };
}
