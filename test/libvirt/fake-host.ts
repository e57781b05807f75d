/** A libvirt with two guests, its files and their events, on vitest's fake timers. */
import { onTestFinished, vi } from 'vitest';
import { createTask, onGrid } from '#src/cluster/base/monitor.ts';
import { createLibvirtModel } from '#src/libvirt/model.ts';
import type { Virsh } from '#src/libvirt/virsh.ts';

export const [STORED, RUNNING] = ['/etc/libvirt/qemu', '/run/libvirt/qemu'];

export const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);

export function fakeHost({ canWatch = true, isAlone = true } = {}) {
  vi.useFakeTimers({ now: 1_000 });
  onTestFinished(() => void vi.useRealTimers());
  const state = { isUp: true, hasEvents: true, memory: 1, active: [] as string[], calls: [] as string[] };
  const written = new Map(
    [STORED, RUNNING, `${RUNNING}/driver.pid`].map((path) => [path, { text: '', changed: 1 }]),
  );
  const watches = new Map<string, { changed(name: string): void; ended(): void }>();
  const clock = {
    now: () => Date.now(),
    wall: () => Date.now(),
    after(delay: number, work: () => void) {
      const timer = setTimeout(work, delay);
      return () => clearTimeout(timer);
    },
  };
  const files = {
    stat: async (path: string) => written.get(path) as never,
    read: async (path: string) => Buffer.from(written.get(path)?.text ?? ''),
    list: async (path: string) =>
      [...written.keys()].flatMap((one) =>
        one.startsWith(`${path}/`) ? (one.slice(path.length).split('/')[1] ?? []) : [],
      ),
    watch(directory: string, changed: (name: string) => void, ended: () => void) {
      if (canWatch) watches.set(directory, { changed, ended });
      else queueMicrotask(ended);
      return () => void watches.delete(directory);
    },
  };
  const xml = (id = '') => `<domain type='kvm'${id}><memory>${state.memory}</memory></domain>\n`;
  const virsh: Virsh = async (args) => {
    const [verb = ''] = args;
    state.calls.push(verb);
    if (!state.isUp) return { kind: 'silent', message: 'down', missing: false, late: true };
    if (verb === 'domstate') return { kind: 'done', stdout: 'running' };
    if (verb !== 'dumpxml')
      return { kind: 'done', stdout: args.join(' ') === 'list --name' ? state.active.join('\n') : '' };
    const isLive = !args.includes('--inactive') && state.active.includes(args.at(-1) ?? '');
    return { kind: 'done', stdout: xml(isLive ? " id='1'" : '') };
  };
  /** By default, libvirt itself writes the file. */
  function write(directory: string, name: string, text = `<!-- generated -->\n${xml()}`, isReplaced = true) {
    written.set(`${directory}/${name}`, { text, changed: Date.now() });
    if (isReplaced) written.set(directory, { text: '', changed: Date.now() });
    if (state.hasEvents) watches.get(directory)?.changed(name);
  }
  const model = createLibvirtModel({ clock, files });
  model.follow(virsh, isAlone);
  const checks = createTask(onGrid(clock, 1_000), model.check);
  model.listen((guest) => void (guest ?? checks.wake()));
  checks.start();
  return { state, clock, files, watches, model, virsh, write };
}
