/**
 * Fetches temporary credentials from an AWS service, using the variables that the AWS SDKs use.
 * No source is tried unless `--backup-s3-credentials-source` names it.
 */

import { readFile } from "node:fs/promises";
import { decodeTextFile, messageOf } from "@kvorum/base";
import { HttpClient, type HttpRequest, type TlsSettings } from "@kvorum/net";
import { BackupError } from "../errors.ts";
import { CREDENTIALS_BYTES, CREDENTIALS_TIMEOUT_MS, METADATA_TIMEOUT_MS } from "../limits.ts";
import { backupProxyFor } from "./https-proxy.ts";
import { awsEndpoint, type Environment } from "./location.ts";
import { withRetries } from "./retry.ts";
import { parseResponse, printableMessage, textOf } from "./xml.ts";

/** Resolves with the fields of AWS's `credential_process` format, unvalidated. */
export type FetchCredentials = () => Promise<Record<string, unknown>>;

export interface CloudContext {
  readonly environment: Environment;
  readonly region: string;
  readonly tls: () => TlsSettings;
}

/** Validates the variables without contacting the service. @throws BackupError */
export function cloudSource(source: string, context: CloudContext): FetchCredentials {
  if (source === "web-identity") return webIdentity(context);
  if (source === "container") return container(context.environment);
  if (source === "instance") return instance(context.environment);
  throw new BackupError("the S3 credentials source must be web-identity, container or instance");
}

function webIdentity({ environment, region, tls }: CloudContext): FetchCredentials {
  const [role, tokenFile] = [
    environment["AWS_ROLE_ARN"],
    environment["AWS_WEB_IDENTITY_TOKEN_FILE"],
  ];
  if (!role || !tokenFile) {
    throw new BackupError(
      "web identity credentials need AWS_ROLE_ARN and AWS_WEB_IDENTITY_TOKEN_FILE; on EKS, annotate the service account with eks.amazonaws.com/role-arn",
    );
  }
  const url = httpUrl(
    "the STS endpoint",
    environment["AWS_ENDPOINT_URL_STS"] ||
      environment["AWS_ENDPOINT_URL"] ||
      awsEndpoint("sts", region),
  ).href;
  const client = new HttpClient({ tls, proxy: backupProxyFor(url, environment) });
  return async () => {
    const form = new URLSearchParams({
      Action: "AssumeRoleWithWebIdentity",
      Version: "2011-06-15",
      RoleArn: role,
      RoleSessionName: environment["AWS_ROLE_SESSION_NAME"] || "kvorum-backup",
      WebIdentityToken: await readToken(tokenFile),
    });
    const headers = { "Content-Type": "application/x-www-form-urlencoded" };
    const xml = parseResponse(
      await send(client, url, { method: "POST", headers, body: `${form}` }),
    );
    const names = ["AccessKeyId", "SecretAccessKey", "SessionToken", "Expiration"];
    return Object.fromEntries(names.map((name) => [name, textOf(xml, name)]));
  };
}

/** ECS task roles and EKS Pod Identity. */
function container(environment: Environment): FetchCredentials {
  const url = containerUrl(environment);
  const tokenFile = environment["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"];
  return async () => {
    const token = tokenFile
      ? await readToken(tokenFile)
      : environment["AWS_CONTAINER_AUTHORIZATION_TOKEN"];
    return fromJson(await sendLocal(url, { headers: token ? { Authorization: token } : {} }));
  };
}

/** Loopback, and the link-local agents of ECS and EKS. */
const CONTAINER_HOSTS = /^(localhost|127(\.\d+){3}|\[::1\]|169\.254\.170\.23?|\[fd00:ec2::23\])$/;

/** @throws BackupError if the URL would send a token and credentials over the network in clear text. */
export function containerUrl(environment: Environment): string {
  const path = environment["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"];
  const text = path
    ? `http://169.254.170.2${path}`
    : environment["AWS_CONTAINER_CREDENTIALS_FULL_URI"];
  if (!text) {
    throw new BackupError(
      "container credentials need AWS_CONTAINER_CREDENTIALS_RELATIVE_URI or AWS_CONTAINER_CREDENTIALS_FULL_URI",
    );
  }
  const url = httpUrl("the container credentials URI", text);
  if (url.protocol === "https:" || CONTAINER_HOSTS.test(url.hostname)) return url.href;
  throw new BackupError(
    "the container credentials URI must use HTTPS, loopback, or the ECS or EKS agent",
  );
}

/** The role of an EC2 instance, through IMDSv2. */
function instance(environment: Environment): FetchCredentials {
  if (/^true$/i.test(environment["AWS_EC2_METADATA_DISABLED"] ?? "")) {
    throw new BackupError("instance credentials are disabled by AWS_EC2_METADATA_DISABLED");
  }
  const { origin } = httpUrl(
    "AWS_EC2_METADATA_SERVICE_ENDPOINT",
    environment["AWS_EC2_METADATA_SERVICE_ENDPOINT"] || "http://169.254.169.254",
  );
  const roles = `${origin}/latest/meta-data/iam/security-credentials/`;
  return async () => {
    const token = await sendLocal(`${origin}/latest/api/token`, {
      method: "PUT",
      headers: { "X-aws-ec2-metadata-token-ttl-seconds": "60" },
      body: "",
    });
    const headers = { "X-aws-ec2-metadata-token": `${token}`.trim() };
    const [role = ""] = `${await sendLocal(roles, { headers })}`.trim().split("\n");
    return fromJson(await sendLocal(roles + role, { headers }));
  };
}

function httpUrl(subject: string, text: string): URL {
  if (/^https?:\/\//i.test(text) && URL.canParse(text)) return new URL(text);
  throw new BackupError(`${subject} is not an HTTP URL`);
}

/** The platform rotates the token, so it is read for each request. */
async function readToken(path: string): Promise<string> {
  try {
    return decodeTextFile(await readFile(path)).trim();
  } catch (error) {
    throw new BackupError(`token file ${path}: ${messageOf(error)}`);
  }
}

function fromJson(body: Buffer): Record<string, unknown> {
  try {
    const { Token, ...fields } = JSON.parse(body.toString());
    return { ...fields, SessionToken: Token };
  } catch {
    throw new BackupError("the credentials service did not return JSON");
  }
}

/** Metadata services are on the local link, so no proxy is used. */
function sendLocal(url: string, request: HttpRequest): Promise<Buffer> {
  return send(new HttpClient(), url, { ...request, headersTimeoutMs: METADATA_TIMEOUT_MS });
}

/** STS reports these transient errors with status 400. A new token can be rejected at first. */
const TRANSIENT_CODE = /^(Throttl|RequestLimitExceeded|IDPCommunicationError|InvalidIdentityToken)/;

class CredentialsError extends BackupError {
  readonly isTransient: boolean;

  constructor(url: string, reason: string, isTransient: boolean) {
    // The path of a container URI is a secret.
    super(`cannot get S3 credentials from ${new URL(url).origin}: ${reason}`);
    this.isTransient = isTransient;
  }
}

function send(client: HttpClient, url: string, request: HttpRequest): Promise<Buffer> {
  const signal = AbortSignal.timeout(CREDENTIALS_TIMEOUT_MS);
  const attempt = async (): Promise<Buffer> => {
    const { status, body } = await client
      .send(url, { ...request, signal, maxBodyBytes: CREDENTIALS_BYTES })
      .catch((error: unknown) => {
        throw new CredentialsError(url, messageOf(error), !signal.aborted);
      });
    if (status === 200) return body;
    const { code = "", message = "" } = errorFields(body);
    const reason = [`status ${status} ${code}`.trim(), message].filter(Boolean).join(": ");
    const isTransient = status >= 500 || [408, 429].includes(status) || TRANSIENT_CODE.test(code);
    throw new CredentialsError(url, printableMessage(reason), isTransient);
  };
  return withRetries(attempt, (error) => error instanceof CredentialsError && error.isTransient);
}

/** STS sends errors as XML, and the container agents as JSON or plain text. */
function errorFields(body: Buffer): { code?: string | undefined; message?: string | undefined } {
  const text = body.toString().trim();
  if (text.startsWith("<")) {
    const xml = parseResponse(body);
    return { code: textOf(xml, "Code"), message: textOf(xml, "Message") };
  }
  try {
    const { Code, Message, code = Code, message = Message } = JSON.parse(text);
    return { code, message };
  } catch {
    return { message: text };
  }
}
