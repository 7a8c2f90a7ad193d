/**
 * An AbortController whose signal first looks whether it should be aborted when it is asked. Who has kept the
 * signal gets the truth as well, and who only listens is told as ever.
 */
export function pollingAbortController(look: () => void): AbortController {
  const controller = new AbortController();
  const { signal } = controller;
  const { prototype } = AbortSignal;
  Object.defineProperties(signal, {
    aborted: {
      get: (): unknown => {
        look();
        return Reflect.get(prototype, "aborted", signal);
      },
    },
    throwIfAborted: {
      value: (): void => {
        look();
        prototype.throwIfAborted.call(signal);
      },
    },
  });
  return controller;
}
