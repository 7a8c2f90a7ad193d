import { parseSize } from "@kvorum/base";
import { type ExtensionSettings, flag } from "@kvorum/server/extension";

const GROUP = "Continuous backup";
const HOUR_MS = 3_600_000;
const MIN_SEGMENT_INTERVAL_MS = 100;

// biome-ignore format: one line per flag
export const flags = {
  "backup-url": flag(GROUP, "text", "", "Back up continuously to file:///DIRECTORY or s3://BUCKET/PREFIX."),
  "backup-segment-interval": flag(GROUP, "duration", 10_000, "How often new writes are archived."),
  "backup-full-interval": flag(GROUP, "duration", 6 * HOUR_MS, "How often a full snapshot is archived."),
  "backup-retention": flag(GROUP, "duration", 168 * HOUR_MS, "How long every revision stays restorable."),
  "backup-keep-daily": flag(GROUP, "uint", 30, "For how many days before the retention window one full snapshot per day is kept."),
  "backup-max-backlog": flag(GROUP, "text", "1GiB", "How much of the write-ahead log is kept while the destination is unavailable. Beyond this size, the backup has a gap."),
  "backup-verify-interval": flag(GROUP, "duration", 24 * HOUR_MS, "How often the newest backups are verified by replaying them. 0 disables this."),
  "backup-work-dir": flag(GROUP, "text", "", "Directory for the temporary files of snapshots and verification. Defaults to the data directory."),
  "backup-age-recipient": flag(GROUP, "repeated", [], "Encrypt backups for this age public key. May be repeated."),
  "backup-age-identity-file": flag(GROUP, "text", "", "File with an age private key. Without it, encrypted backups are verified only by their checksums."),
  "backup-s3-endpoint": flag(GROUP, "text", "", "URL of the S3 service. Defaults to AWS_ENDPOINT_URL, or to AWS."),
  "backup-s3-region": flag(GROUP, "text", "", "Region of the bucket. Defaults to AWS_REGION, or to us-east-1."),
  "backup-s3-path-style": flag(GROUP, "boolean", false, "Put the bucket name in the path instead of the host name."),
  "backup-s3-ca-file": flag(GROUP, "text", "", "CA certificates that verify the S3 service, instead of the default ones."),
  "backup-s3-credentials-file": flag(GROUP, "text", "", "File in the format of ~/.aws/credentials. Changes apply without a restart. Defaults to the AWS_* variables."),
  "backup-s3-credentials-command": flag(GROUP, "text", "", "Shell command that prints credentials in the JSON format of AWS's credential_process."),
  "backup-s3-credentials-source": flag(GROUP, "text", "", "Get temporary credentials from AWS: 'web-identity' (EKS service account), 'container' (ECS, EKS Pod Identity) or 'instance' (EC2)."),
  "backup-s3-sse": flag(GROUP, "text", "", "Server-side encryption of new objects: AES256, aws:kms or aws:kms:dsse. Defaults to the bucket's setting."),
  "backup-s3-sse-kms-key-id": flag(GROUP, "text", "", "The KMS key for --backup-s3-sse=aws:kms. Defaults to the AWS managed key."),
};

export type Flags = typeof flags;

export function validate({
  config,
  flags: values,
  isSet,
}: ExtensionSettings<Flags>): string | null {
  const given = (Object.keys(flags) as (keyof Flags)[]).filter(
    (name) => isSet(name) && values[name] !== "",
  );
  const url = values["backup-url"];
  if (url === "") return given.length === 0 ? null : `--${given[0]} needs --backup-url`;
  if (config.inMemory) return "--backup-url cannot be combined with --in-memory";
  const s3Flag = given.find((name) => name.startsWith("backup-s3-"));
  if (s3Flag !== undefined && !/^s3:/i.test(url)) {
    return `--${s3Flag} needs a --backup-url of the form s3://BUCKET/PREFIX`;
  }
  if (values["backup-segment-interval"] < MIN_SEGMENT_INTERVAL_MS) {
    return `--backup-segment-interval must be at least ${MIN_SEGMENT_INTERVAL_MS}ms`;
  }
  if (values["backup-full-interval"] < values["backup-segment-interval"]) {
    return "--backup-full-interval must not be shorter than --backup-segment-interval";
  }
  if (values["backup-retention"] <= 0) return "--backup-retention must be positive";
  if (values["backup-verify-interval"] < 0) return "--backup-verify-interval must not be negative";
  if (parseSize(values["backup-max-backlog"]) === null) {
    return "--backup-max-backlog must be a size such as 512MiB or 2GiB";
  }
  if (isSet("backup-age-recipient") && !values["backup-age-recipient"].some((key) => key !== "")) {
    return "--backup-age-recipient is empty";
  }
  if (values["backup-age-identity-file"] !== "" && values["backup-age-recipient"].length === 0) {
    return "--backup-age-identity-file does not encrypt backups; also set --backup-age-recipient";
  }
  return null;
}
