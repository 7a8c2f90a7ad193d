/**
 * Makes `instanceof` work between two copies of the library in one process, such as `kvorum` and
 * `kvorum-client`, or an ES module and a CommonJS build.
 */

/**
 * Makes `value instanceof type` also return true for instances from any other copy of the library
 * that registers a class with the same `name`.
 */
export function shareIdentity(type: { readonly prototype: object }, name: string): void {
  const brand = Symbol.for(`kvorum.${name}`);
  Object.defineProperty(type.prototype, brand, { value: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      // A subclass inherits this method, but must not match instances of its base class.
      if (this !== type) return Function.prototype[Symbol.hasInstance].call(this, value);
      return typeof value === "object" && value !== null && brand in value;
    },
  });
}
