/** Lets a caller await the start of an object that is also usable immediately. */

/**
 * Makes `await target` resolve with `target` after `start()`, which must be idempotent. `start()` is
 * not called unless the object is awaited.
 */
export function awaitable<Target extends object>(
  target: Target,
  start: () => PromiseLike<unknown>,
): Target & PromiseLike<Target> {
  const then: PromiseLike<Target>["then"] = (onStarted, onFailed) =>
    Promise.resolve(start())
      .then(() => {
        // A promise cannot be fulfilled with an object that has `then`.
        Reflect.deleteProperty(target, "then");
        return target;
      })
      .then(onStarted, onFailed);
  // biome-ignore lint/suspicious/noThenProperty: the object is meant to be awaited
  Object.defineProperty(target, "then", { value: then, configurable: true });
  return target as Target & PromiseLike<Target>;
}
