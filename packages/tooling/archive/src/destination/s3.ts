/** An archive below a prefix of an S3 bucket. */

import { messageOf } from "@kvorum/base";
import { BackupError, UnreadableError } from "../errors.ts";
import { CHUNK_BYTES, S3_CONCURRENT_PARTS, S3_PARTS, S3_UPLOAD_ATTEMPTS } from "../limits.ts";
import {
  type Destination,
  type FolderListing,
  type ListedObject,
  openSource,
  type Source,
} from "./destination.ts";
import type { S3Settings } from "./location.ts";
import { type S3Client, S3Error, type S3Request } from "./s3-client.ts";
import { elementsOf, parseResponse, textOf } from "./xml.ts";

export class S3Destination implements Destination {
  readonly url: string;
  readonly #prefix: string;
  readonly #client: S3Client;
  /** Sent with the request that starts an object. S3 rejects them on reads and on parts. */
  readonly #sseHeaders: Readonly<Record<string, string>>;
  /** Cleared once the server has reported that it does not support `If-None-Match`. */
  #hasConditionalWrites = true;

  constructor(location: { url: string; prefix: string }, settings: S3Settings, client: S3Client) {
    this.url = location.url;
    this.#prefix = location.prefix;
    this.#client = client;
    this.#sseHeaders = sseHeadersOf(settings);
  }

  async list(): Promise<ListedObject[]> {
    return (await this.#list({ prefix: this.#prefix })).objects;
  }

  listFolder(folder: string, after?: string): Promise<FolderListing> {
    const prefix = this.#prefix + folder;
    return this.#list({ prefix, delimiter: "/", ...(after && { "start-after": prefix + after }) });
  }

  async #list(selection: Readonly<Record<string, string>>): Promise<FolderListing> {
    const objects: ListedObject[] = [];
    const folders: string[] = [];
    const query: Record<string, string> = { "list-type": "2", ...selection };
    for (;;) {
      const xml = parseResponse((await this.#client.send({ method: "GET", key: "", query })).body);
      if (xml?.root?.name !== "ListBucketResult") {
        throw new BackupError(`${this.url}: the endpoint did not return an S3 listing`);
      }
      for (const object of elementsOf(xml, "Contents")) {
        const name = (textOf(object, "Key") ?? "").slice(this.#prefix.length);
        objects.push({ name, sizeBytes: Number(textOf(object, "Size")) });
      }
      for (const folder of elementsOf(xml, "CommonPrefixes")) {
        folders.push((textOf(folder, "Prefix") ?? "").slice(this.#prefix.length));
      }
      if (textOf(xml, "IsTruncated") !== "true") return { objects, folders };
      const token = textOf(xml, "NextContinuationToken");
      if (token === undefined || token === query["continuation-token"]) {
        throw new BackupError(`${this.url}: a truncated listing has no new continuation token`);
      }
      query["continuation-token"] = token;
    }
  }

  async read(name: string, offset: number, length: number): Promise<Buffer | null> {
    const key = this.#prefix + name;
    const headers = { Range: `bytes=${offset}-${offset + length - 1}` };
    try {
      const { status, body } = await this.#client.send({ method: "GET", key, headers });
      return status === 206 ? body : body.subarray(offset, offset + length);
    } catch (error) {
      if (!(error instanceof S3Error)) throw error;
      if (error.status === 416) return Buffer.alloc(0);
      if (error.status === 404 && error.code !== "NoSuchBucket") return null;
      throw error.isObjectDenied ? new UnreadableError(name, error.message) : error;
    }
  }

  async create(name: string, source: Source): Promise<boolean> {
    const key = this.#prefix + name;
    for (let attempt = 1; ; attempt++) {
      const parts = partsOf(source);
      try {
        const first = (await parts.next()).value ?? Buffer.alloc(0);
        if (first.length === CHUNK_BYTES) return await this.#upload(key, first, parts);
        return await this.#createOnce({
          method: "PUT",
          key,
          headers: this.#sseHeaders,
          body: first,
        });
      } catch (error) {
        // After a conflict, S3 requires a new upload of all parts.
        if (!(error instanceof S3Error && error.isConflict) || attempt === S3_UPLOAD_ATTEMPTS)
          throw error;
      } finally {
        await parts.return();
      }
    }
  }

  async remove(name: string): Promise<void> {
    try {
      await this.#client.send({ method: "DELETE", key: this.#prefix + name });
    } catch (error) {
      if (!(error instanceof S3Error && error.code === "NoSuchKey")) throw error;
    }
  }

  close(): void {
    this.#client.close();
  }

  /** Sends a request that creates an object. Returns false if the object exists. */
  async #createOnce(request: S3Request): Promise<boolean> {
    const isConditional = this.#hasConditionalWrites;
    try {
      await this.#client.send(
        isConditional
          ? { ...request, headers: { ...request.headers, "If-None-Match": "*" } }
          : request,
      );
      return true;
    } catch (error) {
      if (!(error instanceof S3Error) || !isConditional) throw error;
      if (error.status === 412) return false;
      if (!isConditionUnsupported(error)) throw error;
      await this.#client.send(request);
      this.#hasConditionalWrites = false;
      return true;
    }
  }

  async #upload(key: string, first: Buffer, rest: AsyncIterable<Buffer>): Promise<boolean> {
    const client = this.#client;
    const started = await client.send({
      method: "POST",
      key,
      query: { uploads: "" },
      headers: this.#sseHeaders,
      body: Buffer.alloc(0),
    });
    const uploadId = textOf(parseResponse(started.body), "UploadId");
    if (uploadId === undefined)
      throw new BackupError(`${this.url}: the server returned no upload ID`);
    const abort = () =>
      client.send({ method: "DELETE", key, query: { uploadId } }).catch((error: unknown) => {
        // The server may have discarded the upload when it rejected its completion.
        if (!(error instanceof S3Error && error.code === "NoSuchUpload")) throw error;
      });
    const uploads: Promise<string>[] = [];
    const startPart = (body: Buffer): void => {
      const partNumber = String(uploads.length + 1);
      const upload = client
        .send({ method: "PUT", key, query: { partNumber, uploadId }, body })
        .then(
          ({ headers }) =>
            `<Part><PartNumber>${partNumber}</PartNumber><ETag>${headers.etag}</ETag></Part>`,
        );
      // The failure is handled when the part is awaited below.
      upload.catch(() => {});
      uploads.push(upload);
    };
    try {
      startPart(first);
      for await (const part of rest) {
        if (uploads.length === S3_PARTS) throw new BackupError(`${key} is too large for S3`);
        await uploads.at(-S3_CONCURRENT_PARTS);
        startPart(part);
      }
      const list = (await Promise.all(uploads)).join("");
      const body = Buffer.from(`<CompleteMultipartUpload>${list}</CompleteMultipartUpload>`);
      if (await this.#createOnce({ method: "POST", key, query: { uploadId }, body })) return true;
    } catch (error) {
      // If the response to the completion was lost, its retry finds the upload closed.
      const isClosed = error instanceof S3Error && error.code === "NoSuchUpload";
      if (isClosed && (await this.read(key.slice(this.#prefix.length), 0, 1)) !== null)
        return false;
      // The parts of an unfinished upload are billed until it is aborted.
      await Promise.allSettled(uploads);
      await abort().catch((cause: unknown) => {
        throw new BackupError(
          `${messageOf(error)}; the upload was not aborted: ${messageOf(cause)}`,
        );
      });
      throw error;
    }
    await abort();
    return false;
  }
}

/** @throws BackupError */
function sseHeadersOf({ sse, sseKmsKeyId }: S3Settings): Record<string, string> {
  if (!["", "AES256", "aws:kms", "aws:kms:dsse"].includes(sse)) {
    throw new BackupError("--backup-s3-sse must be AES256, aws:kms or aws:kms:dsse");
  }
  if (sseKmsKeyId !== "" && !sse.startsWith("aws:kms")) {
    throw new BackupError("--backup-s3-sse-kms-key-id needs --backup-s3-sse=aws:kms");
  }
  return {
    ...(sse && { "x-amz-server-side-encryption": sse }),
    ...(sseKmsKeyId && { "x-amz-server-side-encryption-aws-kms-key-id": sseKmsKeyId }),
  };
}

/**
 * Whether the error means that the server does not support `If-None-Match`. Status 400 alone does
 * not, because S3 also uses it for transient errors such as `ExpiredToken` and `RequestTimeout`.
 */
function isConditionUnsupported({ status, code, message }: S3Error): boolean {
  if (status === 501) return true;
  return status === 400 && (code === "NotImplemented" || /if-none-match/i.test(message));
}

/** Yields parts of exactly CHUNK_BYTES, except for the last. Some services require equal sizes. */
async function* partsOf(source: Source): AsyncGenerator<Buffer, void> {
  let chunks: Uint8Array[] = [];
  let sizeBytes = 0;
  for await (const chunk of openSource(source)) {
    chunks.push(chunk);
    sizeBytes += chunk.length;
    while (sizeBytes >= CHUNK_BYTES) {
      const joined = Buffer.concat(chunks);
      yield joined.subarray(0, CHUNK_BYTES);
      chunks = [joined.subarray(CHUNK_BYTES)];
      sizeBytes -= CHUNK_BYTES;
    }
  }
  if (sizeBytes > 0) yield Buffer.concat(chunks);
}
