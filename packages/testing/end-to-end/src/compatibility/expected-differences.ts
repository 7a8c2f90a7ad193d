/**
 * The differences that the gate accepts. Each entry names the wrong result that was corrected. If the
 * correction also breaks a correct program, the changelog must list it under "Action required",
 * with an upgrade step.
 */

export interface ExpectedDifference {
  /** The baselines that have the wrong result. */
  readonly releases: readonly string[];
  /** Matches a finding's text, followed by a line break and its details. */
  readonly finding: RegExp;
  readonly wrongResult: string;
}

export const EXPECTED_DIFFERENCES: readonly ExpectedDifference[] = [
  {
    releases: ["0.13.0"],
    finding:
      /^test failed: a client certificate identifies the caller.*has no verified certificate/s,
    wrongResult:
      "a member without peer TLS rejected the maintenance calls that another one forwarded",
  },
  {
    releases: ["0.13.0"],
    finding:
      /^(new library: canceled update .*now: TypeError: |test failed: (a callback that modifies its argument|a read returns the stored value).*)update\(\): the callback modified its argument/s,
    wrongResult: "update() resolved although it dropped an edit that its callback did not return",
  },
  {
    releases: ["0.13.0"],
    finding: /^test failed: .*auth\.rootPasswordSecret alone does not enable authentication/s,
    wrongResult: "the chart accepted a root password, and left authentication disabled",
  },
  {
    releases: ["0.13.0"],
    finding: /^test failed: user text cannot forge or break a record\n.*strictly deep-equal/s,
    wrongResult: "an audit log that ended in a torn record had no Gap record",
  },
  {
    releases: ["0.13.0"],
    finding: /^test failed: a role without the secrets prefix .*are visible to readers/s,
    wrongResult: "readers of a service could see the credentials of its checks",
  },
  {
    releases: ["0.13.0"],
    finding: /^test failed: catalog\/deregister responds with 200 for an ID/,
    wrongResult: "a denied catalog/deregister returned 200",
  },
  {
    releases: ["0.13.0"],
    finding:
      /^test failed: (a range is not deleted if a safeguard is in the body|a heartbeat takes a valid state from its body)/,
    wrongResult: "the plain API ignored parameters in a body, such as a heartbeat's state=down",
  },
  {
    releases: ["0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0"],
    finding: /^test failed: recurse fails with 413 above the size limit/,
    wrongResult: "the Consul API rejected a listing above 16 MiB, so Vault could not unseal",
  },
  {
    releases: ["0.3.0", "0.4.0", "0.5.0", "0.6.0"],
    finding:
      /^test failed: unknown options that would change a call's .*role name not found.*"read and write"/s,
    wrongResult: 'grantPermission() rejected "readwrite", which etcdctl accepts',
  },
  {
    releases: ["0.4.0"],
    finding: /^new library: shared default \(.*\): (the default|stored)\n/,
    wrongResult:
      "view.get() returned the caller's object, so a shared default was modified and stored",
  },
  {
    releases: ["0.4.0"],
    finding: /^new library: canceled update .*: update\n.*\nnow: \{/s,
    wrongResult: "a canceled update() returned a modified value that was not stored",
  },
  {
    releases: ["0.4.0"],
    finding:
      /^new library: aborted (n?ack: stored\n.*now: .*items|release .*now: .*may have happened)/s,
    wrongResult: 'a call that reported "did not happen" was applied later',
  },
  {
    releases: ["0.4.0"],
    finding: /^test failed: the watchers of a waiting lock count\n/,
    wrongResult: "max-watches rejected the Lock calls of a caller that had no watch",
  },
  {
    releases: ["0.3.0"],
    finding: /^new library: (atomic copies|shared default) \(lossy\): stored\n.*now: .*"tags"/s,
    wrongResult: "atomically() did not store the fields that the codec's decode() drops",
  },
  {
    releases: ["0.3.0"],
    finding: /^(new library|old permissions): (atomic copies|shared default) \(write-only\)/,
    wrongResult: "atomically() wrote nothing with a codec that cannot decode",
  },
  {
    releases: ["0.3.0"],
    finding:
      /^new library: canceled update .*was: TypeError.*now: \{|^test failed: a callback that modifies its argument/s,
    wrongResult: "update() rejected a callback that modified its argument and then canceled",
  },
  {
    releases: ["0.3.0"],
    finding: /^new library: aborted release .*now: (nothing|.*may have happened)/s,
    wrongResult:
      "after a failed release, a lock stayed held for as long as the caller's lease lived",
  },
  {
    releases: ["0.13.0"],
    finding: /^test failed: a blocking query that started without a token.*2 !== 3/s,
    wrongResult: "a change of permissions did not wake a blocking query before the next write",
  },
  {
    releases: ["0.3.0"],
    finding: /^lost: kvorum top --once: column/,
    wrongResult: "kvorum top did not show which caller was delayed, or by which limit",
  },
  {
    releases: ["0.3.0"],
    finding: /^test failed: rates apply through every API.*kv\/txn.*429/s,
    wrongResult: "a delete that deleted nothing did not count toward writes-per-second",
  },
  {
    releases: ["0.11.0"],
    finding:
      /^test failed: (undelete plans, skips leases.*of the cluster's history|an archive in a directory\n.*1 subtest failed)/s,
    wrongResult: "undelete --time read the history of a rebuilt cluster, which has other values",
  },
];
