/**
 * The differences from the last release that the gate accepts. Each entry names the wrong result that
 * was corrected, or the intended break. If it can break a correct program, the changelog must list it
 * under "Action required", with an upgrade step. Empty the list after a release.
 */

export interface ExpectedDifference {
  /** Matches a finding's text, followed by a line break and its details. */
  readonly finding: RegExp;
  readonly reason: string;
}

export const EXPECTED_DIFFERENCES: readonly ExpectedDifference[] = [
  {
    finding:
      /^test failed: a client certificate identifies the caller.*has no verified certificate/s,
    reason: "a member without peer TLS rejected the maintenance calls that another one forwarded",
  },
  {
    finding:
      /^(new library: canceled update .*now: TypeError: |test failed: (a callback that modifies its argument|a read returns the stored value).*)update\(\): the callback modified its argument/s,
    reason: "update() resolved although it dropped an edit that its callback did not return",
  },
  {
    finding: /^test failed: .*auth\.rootPasswordSecret alone does not enable authentication/s,
    reason: "the chart accepted a root password, and left authentication disabled",
  },
  {
    finding: /^test failed: user text cannot forge or break a record\n.*strictly deep-equal/s,
    reason: "an audit log that ended in a torn record had no Gap record",
  },
  {
    finding: /^test failed: a role without the secrets prefix .*are visible to readers/s,
    reason: "readers of a service could see the credentials of its checks",
  },
  {
    finding: /^test failed: catalog\/deregister responds with 200 for an ID/,
    reason: "a denied catalog/deregister returned 200",
  },
  {
    finding:
      /^test failed: (a range is not deleted if a safeguard is in the body|a heartbeat takes a valid state from its body)/,
    reason: "the plain API ignored parameters in a body, such as a heartbeat's state=down",
  },
  {
    finding: /^test failed: a blocking query that started without a token.*2 !== 3/s,
    reason: "a change of permissions did not wake a blocking query before the next write",
  },
  {
    finding:
      /^test failed: .*\b(giveRole|takeRole|allow|forbid|finish|giveBack) is not a function/s,
    reason: "the library's deprecated aliases were removed",
  },
  {
    finding: /^lost: chart .*env\[ETCD_AUDIT_MODE]\.value = "drop"/,
    reason: "the audit log dropped records by default",
  },
  {
    finding: /^test failed: the search route pages backward.*\[\s+\+ +406,\s+405,/s,
    reason:
      "this test's members share a data directory, so another one's marker causes a Gap record",
  },
  {
    finding: /^test failed: grpc-js works over TLS.*Setting the TLS ServerName to an IP address/s,
    reason: "Node.js 26 rejects the server name that grpc-js sends, before it reaches the member",
  },
];
