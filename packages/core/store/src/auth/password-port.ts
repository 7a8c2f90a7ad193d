/**
 * Password hashing interface. The store is pure, so the caller that opens the store provides the
 * hasher.
 *
 * Only etcd 3.4 members write plaintext passwords to the log. Each member that applies such an
 * entry hashes the password with its own salt, so bucket authUsers differs between members
 * (docs/spec/apply.md 5.6). All other versions hash the password before proposing. The server
 * verifies passwords, so an `authenticate` request in the log has already been verified.
 */

export interface PasswordHasher {
  /** Returns the bcrypt hash of a password. Synchronous, so it blocks apply. */
  hash(password: string): Uint8Array;
}
