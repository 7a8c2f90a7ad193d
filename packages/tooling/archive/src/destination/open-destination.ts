import type { Destination } from "./destination.ts";
import { DirectoryDestination } from "./directory.ts";
import type { Environment, Location, S3Settings } from "./location.ts";
import { S3Destination } from "./s3.ts";
import { S3Client } from "./s3-client.ts";

/** Validates the settings without accessing the archive. Rejects with a BackupError. */
export async function openDestination(options: {
  readonly location: Location;
  readonly s3: S3Settings;
  readonly environment: Environment;
  /** See DirectoryDestination. */
  readonly memberDirectories?: readonly string[];
}): Promise<Destination> {
  const { location, s3, environment, memberDirectories } = options;
  if (location.kind === "directory") return new DirectoryDestination(location, memberDirectories);
  return new S3Destination(location, s3, await S3Client.open(location.bucket, s3, environment));
}
