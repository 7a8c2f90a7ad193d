/** Parses the URL of an archive. */

import { isAbsolute, resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { BackupError } from "../errors.ts";

export type Location = { readonly url: string } & (
  | { readonly kind: "directory"; readonly path: string }
  /** `prefix` is empty or ends with a slash. */
  | { readonly kind: "s3"; readonly bucket: string; readonly prefix: string }
);

/** Empty strings select the defaults. */
export interface S3Settings {
  readonly endpoint: string;
  readonly region: string;
  readonly isPathStyle: boolean;
  readonly caFile: string;
  readonly credentialsFile: string;
  readonly credentialsCommand: string;
  readonly credentialsSource: string;
  /** The value of the `x-amz-server-side-encryption` header. */
  readonly sse: string;
  readonly sseKmsKeyId: string;
}

export const DEFAULT_S3_SETTINGS: S3Settings = {
  endpoint: "",
  region: "",
  isPathStyle: false,
  caFile: "",
  credentialsFile: "",
  credentialsCommand: "",
  credentialsSource: "",
  sse: "",
  sseKmsKeyId: "",
};

export type Environment = Readonly<Record<string, string | undefined>>;

export function awsEndpoint(service: "s3" | "sts", region: string): string {
  return `https://${service}.${region}.amazonaws.com${region.startsWith("cn-") ? ".cn" : ""}`;
}

/** Returns the endpoint from the flag or the environment, unvalidated. Empty for AWS. */
export function configuredEndpoint(
  { endpoint }: Pick<S3Settings, "endpoint">,
  environment: Environment,
): string {
  return endpoint || environment["AWS_ENDPOINT_URL_S3"] || environment["AWS_ENDPOINT_URL"] || "";
}

/** Returns the region from the flag or the environment, unvalidated. Empty if none is set. */
export function configuredRegion(
  { region }: Pick<S3Settings, "region">,
  environment: Environment,
): string {
  return region || environment["AWS_REGION"] || environment["AWS_DEFAULT_REGION"] || "";
}

/** Returns the configured endpoint, normalized for comparison and without credentials. Empty for AWS. */
export function endpointOrigin(
  settings: Pick<S3Settings, "endpoint">,
  environment: Environment,
): string {
  const endpoint = configuredEndpoint(settings, environment);
  if (endpoint === "") return "";
  return URL.canParse(endpoint) ? new URL(endpoint).origin : "invalid";
}

const FORMS = "use file:///DIRECTORY or s3://BUCKET/PREFIX";

/**
 * Parses an archive URL or a plain directory path.
 * @throws BackupError
 */
export function parseLocation(text: string): Location {
  if (/^[a-z0-9]+:\/\/[^/]*:.*@/i.test(text)) {
    throw new BackupError("the backup URL must not contain credentials");
  }
  const invalid = (reason: string) =>
    new BackupError(`invalid backup URL ${JSON.stringify(text)}: ${reason}`);
  const s3 = /^s3:\/\/([^/]*)(.*)$/is.exec(text);
  if (s3 !== null) {
    const [, bucket = "", path = ""] = s3;
    if (!/^[A-Za-z0-9][\w.-]+$/.test(bucket)) {
      throw invalid("it must start with a bucket name; the endpoint has a separate flag");
    }
    const parts = path.split("/").filter((part) => part !== "");
    if (/[?#\p{Cc}]/u.test(path) || parts.some((part) => part === "." || part === "..")) {
      throw invalid("the prefix must not contain ?, #, control characters, or . and .. segments");
    }
    const prefix = parts.map((part) => `${part}/`).join("");
    return { kind: "s3", bucket, prefix, url: ["s3:/", bucket, ...parts].join("/") };
  }
  let path = text;
  if (/^file:/i.test(text)) {
    if (!/^file:\/\/\/[^?#]*$/i.test(text)) throw invalid(`the path must be absolute; ${FORMS}`);
    try {
      path = fileURLToPath(text);
    } catch {
      throw invalid("it has an invalid percent escape");
    }
  } else if (text === "" || text.startsWith("~") || (!isAbsolute(text) && text.includes(":"))) {
    throw invalid(FORMS);
  }
  path = resolve(path);
  return { kind: "directory", path, url: pathToFileURL(path).href };
}
