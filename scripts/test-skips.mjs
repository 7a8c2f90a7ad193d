// The skipped tests that CI accepts. With CI set, any other skip fails the run.

/** Each of these tests takes minutes. CONTRIBUTING.md lists them with their variables. */
const ON_REQUEST = /\bset KVORUM_(SLOW_PEERS|SLOW_DISKS|GO_TESTS|ISOLATION_DRILL|SPACE_SOAK)=1/;
/** Upstream's Raft scripts are not part of the repository, so a plain clone lacks them. */
const SHARED_FILES = /\bshared files missing: /;

/**
 * Returns a line for each skip that CI does not accept.
 * @param options.hasShared - whether `../shared` exists.
 */
export function unexpectedSkips(skips, { hasShared }) {
  const allowed = hasShared ? [ON_REQUEST] : [ON_REQUEST, SHARED_FILES];
  return skips
    .filter(({ reason }) => !allowed.some((pattern) => pattern.test(reason)))
    .map(({ name, reason }) => `${name} (${reason})`);
}
