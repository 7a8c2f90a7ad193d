/** The rules of `kvorum doctor` and the tally of `kvorum usage`, shared by the commands and the console. */

export { type CheckResult, type Diagnosis, diagnose } from "./diagnose.ts";
export {
  type CertificateEvidence,
  type DataDirectoryEvidence,
  type Evidence,
  isLoopback,
  type ListedMember,
  listedMembers,
  type MemberEvidence,
  unreachedMember,
  type Values,
} from "./evidence/evidence.ts";
export { type MetricsReading, readMetrics, readSettings } from "./evidence/metrics.ts";
export { sampleWrites, withoutKeys } from "./evidence/write-sample.ts";
export type { Finding } from "./rules/rule.ts";
export {
  type KeyUsage,
  type PrefixUsage,
  USAGE_CALL,
  USAGE_LIMITS,
  type Usage,
  UsageTally,
} from "./usage/tally.ts";
