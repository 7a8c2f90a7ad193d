/** The header line that holds the flags and the lock of a Consul key. See docs/service-discovery/consul.md. */

export const CONSUL_PREFIX = "consul/";
const MARKER = "\udcffkvorum-consul-kv/1 ";
const HEADER = RegExp(
  `^${MARKER}\\{"flags":"(\\d{1,20})","lockIndex":(\\d{1,15}),"session":"([\\w-]*)"\\}\\n`,
);

export interface ConsulValue {
  readonly value: string;
  /** A 64-bit integer in decimal. */
  readonly flags: string;
  readonly lockIndex: number;
  /** The ID of the session that holds the lock, or empty. */
  readonly session: string;
}

export const areValidFlags = (flags: string): boolean =>
  /^\d+$/.test(flags) && BigInt(flags) < 2n ** 64n;

/** Accepts any key. Without a header, the result has the stored value, no flags and no lock. */
export function splitHeader(key: string, stored = ""): ConsulValue {
  const match = key.startsWith(CONSUL_PREFIX) && HEADER.exec(stored);
  if (!match || !areValidFlags(match[1]!))
    return { value: stored, flags: "0", lockIndex: 0, session: "" };
  return {
    value: stored.slice(match[0].length),
    flags: match[1]!,
    lockIndex: Number(match[2]),
    session: match[3]!,
  };
}

/** Returns the value to store. */
export function joinHeader(key: string, { value, flags, lockIndex, session }: ConsulValue): string {
  const isPlain = flags === "0" && lockIndex === 0 && session === "" && !value.startsWith(MARKER);
  if (isPlain || !key.startsWith(CONSUL_PREFIX)) return value;
  return `${MARKER}${JSON.stringify({ flags, lockIndex, session })}\n${value}`;
}

/** The value that the key's clients see. */
export const bareValue = ({ key, value }: { key: string; value: string }): string =>
  splitHeader(key, value).value;

/**
 * Returns what to store in place of `current`, which keeps its lock. A lock is never copied or
 * restored, because no session would release it.
 */
export function keepingLock(
  key: string,
  current: string | undefined,
  { value, flags }: { value: string; flags?: string | undefined },
): string {
  const kept = splitHeader(key, current);
  return joinHeader(key, { ...kept, value, flags: flags ?? kept.flags });
}

/**
 * Returns the value that an import stores.
 * An existing Consul key keeps its flags, unless the file has flags or a header for it.
 */
export function storedValue(
  { key, value, flags }: { key: string; value: string; flags?: string },
  current: string | undefined,
): string {
  if (flags === undefined && splitHeader(key, value).value !== value) return value;
  return keepingLock(key, current, { value, flags });
}
