/**
 * Returns an AbortController that runs `check` whenever `signal.aborted` or `throwIfAborted()` is used, so that
 * an expired lease is noticed before its timer fires. Abort listeners work as usual.
 *
 * Deno reads `aborted` inside `abort()`, so `check` must not call `abort()` more than once.
 */
export function pollingAbortController(check: () => void): AbortController {
  const controller = new AbortController();
  const { signal } = controller;
  const { prototype } = AbortSignal;
  Object.defineProperties(signal, {
    aborted: {
      get: (): unknown => {
        check();
        return Reflect.get(prototype, "aborted", signal);
      },
    },
    throwIfAborted: {
      value: (): void => {
        check();
        prototype.throwIfAborted.call(signal);
      },
    },
  });
  return controller;
}
