import { bool, type FlagSpec, text } from "@kvorum/command-kit";

/** Except for `--from` and `--work-dir`, these flags have the same names as the member's flags. */
export const archiveFlags: readonly FlagSpec[] = [
  text(
    "from",
    "the archive: file:///DIRECTORY, a path, or s3://BUCKET/PREFIX; by default $ETCD_BACKUP_URL",
  ),
  text("backup-s3-endpoint", "URL of the S3 service; by default $AWS_ENDPOINT_URL, or AWS"),
  text("backup-s3-region", "region of the bucket; by default $AWS_REGION, or us-east-1"),
  bool("backup-s3-path-style", "put the bucket name in the path instead of the host name"),
  text(
    "backup-s3-ca-file",
    "CA certificates that verify the S3 service; by default $AWS_CA_BUNDLE",
  ),
  text(
    "backup-s3-credentials-file",
    "file in the format of ~/.aws/credentials; by default the AWS_* variables",
  ),
  text("backup-s3-credentials-command", "shell command that prints AWS's credential_process JSON"),
  text(
    "backup-s3-credentials-source",
    "get credentials from AWS: web-identity, container or instance",
  ),
];

export const replayFlags: readonly FlagSpec[] = [
  ...archiveFlags,
  text("backup-age-identity-file", "file with the age private key of an encrypted archive"),
  text(
    "work-dir",
    "directory for temporary files, which take about three times the database's size; by default $TMPDIR",
  ),
  text("chain", "the chain to use; required if several histories match"),
];
