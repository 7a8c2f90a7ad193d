/**
 * Signed S3 requests with timeouts and retries. Every payload is signed and sent with
 * Content-Length and Content-MD5. Several S3 services reject `aws-chunked` and checksum trailers.
 */

import { createHash, X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import * as http from "node:http";
import * as https from "node:https";
import { isIP } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { decodeTextFile } from "@kvorum/base";
import { BackupError, messageOf } from "../errors.ts";
import {
  CHUNK_BYTES,
  S3_ATTEMPTS,
  S3_IDLE_TIMEOUT_MS,
  S3_REQUEST_TIMEOUT_MS,
  S3_RETRY_MS,
} from "../limits.ts";
import { configuredEndpoint, type S3Settings } from "./location.ts";
import { type CredentialsSource, type Environment, openCredentials } from "./s3-credentials.ts";

export interface S3Request {
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  /** Empty for a request on the bucket. */
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Buffer;
}

export interface S3Response {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: Buffer;
}

/** An error response from the server. */
export class S3Error extends BackupError {
  readonly status: number;
  /** The S3 error code, such as `NoSuchKey`. Empty if the response has no code. */
  readonly code: string;

  constructor(action: string, { status, headers, body }: S3Response) {
    const xml = body.toString();
    const code = xmlValues(xml, "Code")[0] ?? "";
    const region = headers["x-amz-bucket-region"];
    const details = [
      `${status} ${code}`.trim(),
      xmlValues(xml, "Message")[0]
        ?.replace(/\p{Cc}/gu, " ")
        .slice(0, 300),
      code === "RequestTimeTooSkewed" ? "check this host's clock" : undefined,
      region !== undefined && status <= 400 ? `the bucket is in region ${region}` : undefined,
    ];
    super(`${action}: ${details.filter((detail) => detail !== undefined).join(": ")}`);
    this.status = status;
    this.code = code;
  }
}

const ENTITIES: Readonly<Record<string, string>> = {
  amp: "&",
  lt: "<",
  gt: ">",
  quot: '"',
  apos: "'",
};

/**
 * Returns the raw contents of each `name` element. S3 responses never nest elements of the same
 * name.
 */
export function xmlElements(xml: string, name: string): string[] {
  return [...xml.matchAll(new RegExp(`<${name}>(.*?)</${name}>`, "gs"))].map((match) => match[1]!);
}

export function xmlValues(xml: string, name: string): string[] {
  return xmlElements(xml, name).map((raw) =>
    raw.replace(/&(#x[0-9a-f]{1,5}|#\d{1,6}|\w+);/gi, (whole, entity: string) =>
      entity.startsWith("#")
        ? String.fromCodePoint(Number(entity.replace("#", "0")))
        : (ENTITIES[entity] ?? whole),
    ),
  );
}

const encode = (text: string): string =>
  encodeURIComponent(text).replace(
    /[!'()*]/g,
    (c) => `%${c.charCodeAt(0).toString(16).toUpperCase()}`,
  );

/** Returns the bucket's URL, without a trailing slash, and the region for signatures. */
export function bucketAddress(
  bucket: string,
  settings: S3Settings,
  environment: Environment,
): { readonly url: string; readonly region: string } {
  const region =
    settings.region ||
    environment["AWS_REGION"] ||
    environment["AWS_DEFAULT_REGION"] ||
    "us-east-1";
  if (!/^[\w-]+$/.test(region))
    throw new BackupError(`invalid S3 region ${JSON.stringify(region)}`);
  const endpoint =
    configuredEndpoint(settings, environment) || `https://s3.${region}.amazonaws.com`;
  if (!/^https?:\/\/[^/@?#]+\/?$/i.test(endpoint) || !URL.canParse(endpoint)) {
    throw new BackupError(
      "the S3 endpoint must have the form https://HOST[:PORT] or http://HOST[:PORT]",
    );
  }
  const { protocol, host, hostname } = new URL(endpoint);
  const hasSubdomains = isIP(hostname) === 0 && hostname.includes(".");
  // A wildcard certificate does not cover a bucket name with dots.
  const isPathStyle = settings.isPathStyle || !hasSubdomains || !/^[a-z0-9-]+$/.test(bucket);
  return {
    region,
    url: isPathStyle ? `${protocol}//${host}/${bucket}` : `${protocol}//${bucket}.${host}`,
  };
}

export class S3Client {
  readonly #url: string;
  readonly #region: string;
  readonly #credentials: CredentialsSource;
  readonly #agent: http.Agent;

  /** Validates the settings without contacting the server. Rejects with a BackupError. */
  static async open(bucket: string, settings: S3Settings, environment: Environment) {
    const address = bucketAddress(bucket, settings, environment);
    const credentials = await openCredentials(settings, environment);
    const ca = await readCa(settings.caFile);
    const agent = address.url.startsWith("https:")
      ? new https.Agent({ keepAlive: true, ca })
      : new http.Agent({ keepAlive: true });
    return new S3Client(address, credentials, agent);
  }

  private constructor(
    address: { url: string; region: string },
    credentials: CredentialsSource,
    agent: http.Agent,
  ) {
    this.#url = address.url;
    this.#region = address.region;
    this.#credentials = credentials;
    this.#agent = agent;
  }

  /**
   * Retries transient failures. Rejects with an S3Error for an error response, or with a
   * BackupError if there was no response.
   */
  async send(request: S3Request): Promise<S3Response> {
    const url = this.#urlOf(request);
    const action = `S3 ${request.method} ${url.origin}${url.pathname}`;
    for (let attempt = 1; ; attempt++) {
      const headers = await this.#sign(request, url);
      let error: BackupError;
      try {
        const response = await this.#exchange(request, url, headers);
        // Completing an upload can fail after the server has already sent status 200.
        const hasErrorBody = request.method === "POST" && response.body.includes("<Error>");
        if (response.status < 300 && !hasErrorBody) return response;
        error = new S3Error(action, response);
      } catch (cause) {
        error = new BackupError(`${action}: ${messageOf(cause)}`, { cause });
      }
      if (error instanceof S3Error && (error.status === 403 || error.code === "ExpiredToken")) {
        this.#credentials.invalidate();
      }
      if (attempt === S3_ATTEMPTS || !isTransient(error)) throw error;
      await sleep(S3_RETRY_MS * 2 ** (attempt - 1) * (0.5 + Math.random()));
    }
  }

  close(): void {
    this.#agent.destroy();
  }

  #urlOf({ key, query = {} }: S3Request): URL {
    const path = key === "" ? "" : `/${key.split("/").map(encode).join("/")}`;
    const search = Object.entries(query).map(([name, value]) => `${name}=${encode(value)}`);
    return new URL(`${this.#url}${path}${search.length > 0 ? `?${search.join("&")}` : ""}`);
  }

  async #sign({ method, headers, body }: S3Request, url: URL): Promise<http.OutgoingHttpHeaders> {
    const { default: aws4 } = await import("aws4");
    const payload = body && {
      "Content-Type": "application/octet-stream",
      "Content-Length": String(body.length),
      "Content-MD5": createHash("md5").update(body).digest("base64"),
    };
    const request = {
      service: "s3",
      region: this.#region,
      method,
      host: url.host,
      path: url.pathname + url.search,
      headers: { ...payload, ...headers },
      body: body ?? "",
    };
    return aws4.sign(request, await this.#credentials.get()).headers ?? {};
  }

  #exchange({ method, body }: S3Request, url: URL, headers: http.OutgoingHttpHeaders) {
    return new Promise<S3Response>((resolve, reject) => {
      const request = (url.protocol === "https:" ? https : http).request(url, {
        method,
        headers,
        agent: this.#agent,
        timeout: S3_IDLE_TIMEOUT_MS,
        signal: AbortSignal.timeout(S3_REQUEST_TIMEOUT_MS),
      });
      request.on("timeout", () => request.destroy(new Error("the request timed out")));
      request.on("error", reject);
      request.on("response", (response) => {
        const chunks: Buffer[] = [];
        let sizeBytes = 0;
        response.on("data", (chunk: Buffer) => {
          chunks.push(chunk);
          sizeBytes += chunk.length;
          if (sizeBytes > CHUNK_BYTES) response.destroy(new Error("the response is too large"));
        });
        response.on("error", reject);
        response.on("end", () => {
          const { statusCode: status = 0, headers: received } = response;
          resolve({ status, headers: received, body: Buffer.concat(chunks) });
        });
      });
      request.end(body);
    });
  }
}

function isTransient(error: BackupError): boolean {
  if (!(error instanceof S3Error)) return true;
  const { status, code } = error;
  if (status >= 500) return status !== 501;
  return [200, 408, 409, 429].includes(status) || code === "RequestTimeout";
}

async function readCa(path: string): Promise<string | undefined> {
  if (path === "") return undefined;
  try {
    const pem = decodeTextFile(await readFile(path));
    // Node.js silently ignores a file without certificates. Parse the first certificate to detect
    // such a file.
    void new X509Certificate(pem);
    return pem;
  } catch (error) {
    throw new BackupError(`S3 CA file ${path} is not a readable PEM file: ${messageOf(error)}`);
  }
}
