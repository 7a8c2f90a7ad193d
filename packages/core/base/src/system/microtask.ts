/**
 * The native queueMicrotask(), captured at load time. Test runners replace the global with a fake,
 * as they do with timers, but connections and members must keep running.
 */
export const queueMicrotask: (callback: () => void) => void = globalThis.queueMicrotask;
