/**
 * Generates random v2 API requests from a seed. The generator uses few keys, so that requests
 * collide. It covers every parameter, even in meaningless combinations. Some requests manage
 * accounts or carry credentials.
 */

import type { SeededRandom } from "@kvorum/base";

export interface V2Request {
  readonly method: string;
  readonly path: string;
  readonly body?: string;
  readonly contentType?: string;
  /** name:password */
  readonly user?: string;
}

const NAMES = ["a", "b", "c", "_h", "d e", "ü"];
const VALUES = ["", "1", "2", "x<&>", "two words", "ß\u2028", "%", "a+b"];
const BOOLEANS = ["true", "false", "1", "0", "maybe", ""];
const TTLS = ["100000", "200000", "", "x", "-1"];
const INDEXES = ["0", "x", "99999", "18446744073709551616"];
const USERS = ["root:pw", "u1:pw", "u2:pw", "u1:wrong", "nobody:x"];
const PATTERNS = ["/*", "/a/*", "/b", "/b*"];

export class RequestGenerator {
  readonly #random: SeededRandom;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  /** @param index - the v2 store's current index, so that some conditional requests succeed. */
  next(index: number): V2Request {
    const random = this.#random;
    const request = random.chance(1, 12) ? this.#account() : this.#keys(index);
    return random.chance(1, 4) ? { ...request, user: this.#pick(USERS) } : request;
  }

  key(): string {
    const depth = 1 + this.#random.below(3);
    const names = Array.from({ length: depth }, () => encodeURIComponent(this.#pick(NAMES)));
    return `/v2/keys/${names.join("/")}`;
  }

  #keys(index: number): V2Request {
    const random = this.#random;
    const near = String(Math.max(1, index - random.below(6)));
    const maybe = (numerator: number, name: string, values: readonly string[]): string[] =>
      random.chance(numerator, 20) ? [`${name}=${encodeURIComponent(this.#pick(values))}`] : [];
    const parameters = [
      ...maybe(3, "dir", BOOLEANS),
      ...maybe(3, "recursive", BOOLEANS),
      ...maybe(2, "sorted", BOOLEANS),
      ...maybe(1, "quorum", BOOLEANS),
      ...maybe(3, "prevExist", BOOLEANS),
      ...maybe(2, "prevValue", VALUES),
      ...maybe(3, "prevIndex", [near, near, near, ...INDEXES]),
      ...maybe(3, "ttl", TTLS),
      ...maybe(1, "refresh", BOOLEANS),
      ...maybe(1, "noValueOnSuccess", BOOLEANS),
      ...maybe(1, "unknown", VALUES),
    ];
    const method = this.#pick(["GET", "GET", "HEAD", "PUT", "PUT", "PUT", "PUT", "POST", "DELETE"]);
    const isForm = method === "PUT" || method === "POST";
    const path = random.chance(1, 15) ? "/v2/keys/" : this.key();
    if (!isForm) return { method, path: withQuery(path, parameters) };
    const value = `value=${encodeURIComponent(this.#pick(VALUES))}`;
    const body = random.chance(9, 10) ? value : "";
    if (random.chance(1, 2)) return { method, path: withQuery(path, parameters), body };
    const contentType = random.chance(1, 15) ? "application/json" : undefined;
    const form = [...(body === "" ? [] : [body]), ...parameters].join("&");
    return { method, path, body: form, ...(contentType === undefined ? {} : { contentType }) };
  }

  #account(): V2Request {
    const user = this.#pick(["root", "u1", "u2"]);
    const role = this.#pick(["guest", "r1", "r2", "root"]);
    const pattern = [this.#pick(PATTERNS)];
    const json = (value: object) => ({ body: JSON.stringify(value) });
    const users = `/v2/auth/users/${user}`;
    const roles = `/v2/auth/roles/${role}`;
    const grant = this.#pick(["grant", "revoke"]);
    return this.#pick<V2Request>([
      { method: "GET", path: "/v2/auth/users" },
      { method: "GET", path: "/v2/auth/roles" },
      { method: "GET", path: users },
      { method: "GET", path: roles },
      { method: "PUT", path: users, ...json({ user, password: "pw" }) },
      { method: "PUT", path: users, ...json({ user, password: "pw", roles: [role] }) },
      { method: "PUT", path: users, ...json({ user, [grant]: [role] }) },
      { method: "DELETE", path: users },
      { method: "PUT", path: roles, ...json({ role }) },
      { method: "PUT", path: roles, ...json({ role, [grant]: { kv: { read: pattern } } }) },
      { method: "PUT", path: roles, ...json({ role, [grant]: { kv: { write: pattern } } }) },
      { method: "DELETE", path: roles },
      { method: this.#pick(["PUT", "DELETE", "GET"]), path: "/v2/auth/enable" },
    ]);
  }

  #pick<T>(values: readonly T[]): T {
    return values[this.#random.below(values.length)]!;
  }
}

function withQuery(path: string, parameters: readonly string[]): string {
  return parameters.length === 0 ? path : `${path}?${parameters.join("&")}`;
}
