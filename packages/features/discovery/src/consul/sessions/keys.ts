/**
 * The keys behind sessions and locks. They are outside `consul/` and only members access them, so
 * that no client can make a member release or delete a key that the client may not write.
 */

const ROOT = "kvorum/consul/";
/** One key for each session. It has a lease if the session has a TTL. */
export const SESSIONS_PREFIX = `${ROOT}sessions/`;
/** One key for each lock. It outlives its session until a member has released the lock. */
export const LOCKS_PREFIX = `${ROOT}locks/`;

export const sessionKey = (id: string): Buffer => Buffer.from(SESSIONS_PREFIX + id);

export const locksPrefix = (session: string): Buffer => Buffer.from(`${LOCKS_PREFIX}${session}/`);

/** @param key - the etcd key that is locked. */
export const lockKey = (session: string, key: Uint8Array): Buffer =>
  Buffer.concat([locksPrefix(session), key]);

/** No session can lock `key` while this key exists. Its lease lasts as long as the lock delay. */
export const lockDelayKey = (key: Uint8Array): Buffer =>
  Buffer.concat([Buffer.from(`${ROOT}lock-delays/`), key]);
