/**
 * Tests the S3 client against a scripted server, to cover failures that a real server cannot
 * produce on demand.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type IncomingMessage } from "node:http";
import { createServer as createSecureServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { alternativeNames, buildCertificate } from "@kvorum/net/testing";
import { TemporaryDirectory } from "@kvorum/testkit";
import { UnreadableError } from "../errors.ts";
import { CHUNK_BYTES } from "../limits.ts";
import { DEFAULT_S3_SETTINGS as DEFAULTS, parseLocation, type S3Settings } from "./location.ts";
import { openDestination } from "./open-destination.ts";
import { bucketAddress } from "./s3-client.ts";
import { openCredentials } from "./s3-credentials.ts";
import { caBundleWarning } from "./s3-trust.ts";

const contextOf = (environment = {}) => ({ environment, region: "us-east-1", tls: () => ({}) });
const environment = {
  AWS_ACCESS_KEY_ID: "id",
  AWS_SECRET_ACCESS_KEY: "secret",
  AWS_SESSION_TOKEN: "token",
};
const failure = (code: string) =>
  `<Error><Code>${code}</Code><Message>It&apos;s bad</Message></Error>`;

async function scripted(
  t: TestContext,
  respond: (request: IncomingMessage, count: number) => [number, string],
  settings: Partial<S3Settings> = {},
) {
  const requests: IncomingMessage[] = [];
  const server = createServer((request, response) => {
    request.resume().on("end", () => {
      const [status, body] = respond(request, requests.push(request));
      response.writeHead(status, { ETag: '"tag"' }).end(body);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const s3 = {
    ...DEFAULTS,
    ...settings,
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
  };
  const destination = await openDestination({
    location: parseLocation("s3://bucket/a&b"),
    s3,
    environment,
  });
  t.after(() => {
    destination.close();
    server.close();
  });
  return { destination, requests };
}

test("a write signs its payload, and is retried after a server error", async (t) => {
  const { destination, requests } = await scripted(t, (_, count) =>
    count === 1 ? [503, failure("SlowDown")] : [200, ""],
  );
  assert.equal(await destination.create("x", [Buffer.from("abc")]), true);
  const { url, headers } = requests[1]!;
  assert.equal(url, "/bucket/a%26b/x");
  assert.match(`${headers["x-amz-content-sha256"]}`, /^ba7816bf/);
  assert.deepEqual(
    [
      headers["content-md5"],
      headers["content-length"],
      headers["x-amz-security-token"],
      headers["if-none-match"],
    ],
    ["kAFQmDzST7DWlj99KOF/cg==", "3", "token", "*"],
  );
});

test("a denied object is distinguished from wrong credentials", async (t) => {
  for (const [status, code, isUnreadable] of [
    [403, "InvalidObjectState", true],
    [403, "AccessDenied", true],
    [400, "KMS.DisabledException", true],
    [403, "InvalidAccessKeyId", false],
    [403, "SignatureDoesNotMatch", false],
    [400, "KMS.ThrottlingException", false],
  ] as const) {
    const { destination } = await scripted(t, () => [status, failure(code)]);
    await assert.rejects(
      destination.read("x", 0, 1),
      (error) => error instanceof UnreadableError === isUnreadable,
      code,
    );
    await assert.rejects(destination.list(), (error) => !(error instanceof UnreadableError), code);
  }
});

test("If-None-Match is dropped if the server does not implement it", async (t) => {
  for (const [status, body] of [
    [501, failure("NotImplemented")],
    [400, failure("NotImplemented")],
    [400, failure("InvalidArgument").replace("bad", "an unsupported header: If-None-Match")],
  ] as const) {
    const { destination, requests } = await scripted(t, ({ headers }) =>
      headers["if-none-match"] ? [status, body] : [200, ""],
    );
    await destination.create("x", [Buffer.from("1")]);
    await destination.create("y", [Buffer.from("2")]);
    assert.deepEqual(
      requests.map(({ headers }) => headers["if-none-match"]),
      ["*", undefined, undefined],
    );
  }
});

test("If-None-Match is kept after an unrelated 400 response", async (t) => {
  for (const code of ["BadDigest", "InvalidArgument", ""]) {
    const { destination, requests } = await scripted(t, (_, count) =>
      count === 1 ? [400, failure(code)] : [200, ""],
    );
    await assert.rejects(destination.create("x", [Buffer.from("1")]), { status: 400, code });
    await destination.create("x", [Buffer.from("1")]);
    assert.deepEqual(
      requests.map(({ headers }) => headers["if-none-match"]),
      ["*", "*"],
    );
  }
});

test("an upload that fails with status 200 and an error body is aborted", async (t) => {
  const { destination, requests } = await scripted(t, ({ method, url }) => {
    if (url!.includes("uploads=")) return [200, "<UploadId>u1</UploadId>"];
    return [200, method === "POST" ? failure("InternalError") : ""];
  });
  await assert.rejects(
    destination.create("x", [Buffer.alloc(CHUNK_BYTES + 1)]),
    /200 InternalError: It's bad/,
  );
  assert.equal(requests.filter(({ method }) => method === "PUT").length, 2);
  assert.equal(
    `${requests.at(-1)!.method} ${requests.at(-1)!.url}`,
    "DELETE /bucket/a%26b/x?uploadId=u1",
  );
});

test("a conflict on completing an upload starts a new upload, with encryption headers", async (t) => {
  let uploads = 0;
  const respond = ({ method, url }: IncomingMessage): [number, string] => {
    if (url!.includes("uploads=")) return [200, `<R><UploadId>u${++uploads}</UploadId></R>`];
    if (method === "DELETE") return [404, failure("NoSuchUpload")];
    return method === "POST" && uploads === 1
      ? [409, failure("ConditionalRequestConflict")]
      : [200, ""];
  };
  const { destination, requests } = await scripted(t, respond, {
    sse: "aws:kms",
    sseKmsKeyId: "k",
  });
  assert.equal(await destination.create("x", [Buffer.alloc(CHUNK_BYTES)]), true);
  await destination.create("y", [Buffer.from("1")]);
  await destination.read("y", 0, 1);
  const describe = ({ method, url, headers }: IncomingMessage) =>
    [
      method,
      url!.split("?")[1],
      headers["x-amz-server-side-encryption"],
      headers["x-amz-server-side-encryption-aws-kms-key-id"],
    ]
      .filter(Boolean)
      .join(" ");
  assert.deepEqual(requests.map(describe), [
    ...[
      "POST uploads= aws:kms k",
      "PUT partNumber=1&uploadId=u1",
      "POST uploadId=u1",
      "DELETE uploadId=u1",
    ],
    ...["POST uploads= aws:kms k", "PUT partNumber=1&uploadId=u2", "POST uploadId=u2"],
    ...["PUT aws:kms k", "GET"],
  ]);
  assert.match(
    requests[0]!.headers.authorization!,
    /SignedHeaders=.*x-amz-server-side-encryption;/,
  );
});

test("a listing may use any XML syntax, but must be complete", async (t) => {
  const xml = `<?xml version="1.0"?><ListBucketResult xmlns="s3"><Contents id="1"><Key><![CDATA[a&b/x]]></Key><Size>3</Size></Contents></ListBucketResult>`;
  const { destination } = await scripted(t, (_, count) => [
    200,
    count === 1 ? xml : xml.slice(0, -9),
  ]);
  assert.deepEqual(await destination.list(), [{ name: "x", sizeBytes: 3 }]);
  await assert.rejects(destination.list(), /did not return an S3 listing/);
});

test("HTTPS_PROXY tunnels requests, and the server's certificate is still verified", async (t) => {
  const ca = buildCertificate({
    commonName: "s3",
    extensions: [alternativeNames("DNS:s3.localhost")],
  });
  const server = createSecureServer({ cert: ca.pem, key: ca.key }, (_, response) =>
    response.end("data"),
  );
  const tunnels = new Set<string>();
  const proxy = createServer().on("connect", ({ url, headers }, socket) => {
    tunnels.add(`${url} ${headers["proxy-authorization"]}`);
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    server.emit("connection", socket);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  t.after(() => proxy.close());
  const { port } = proxy.address() as AddressInfo;
  using directory = TemporaryDirectory.create({ name: "ca" });
  const caFile = join(directory.path, "ca.pem");
  writeFileSync(caFile, ca.pem);
  const read = async (host: string) => {
    const destination = await openDestination({
      location: parseLocation("s3://bucket"),
      s3: { ...DEFAULTS, endpoint: `https://${host}:${port}`, isPathStyle: true, caFile },
      environment: { ...environment, HTTPS_PROXY: `http://u:p%40@127.0.0.1:${port}` },
    });
    return `${await destination.read("x", 0, 4)}`;
  };
  assert.equal(await read("s3.localhost"), "data");
  assert.deepEqual([...tunnels], [`s3.localhost:${port} Basic ${btoa("u:p@")}`]);
  await assert.rejects(read("other.localhost"), /x509: certificate is valid for s3.localhost/);
});

test("an unusable AWS_CA_BUNDLE fails only HTTPS requests, until the file is corrected", async (t) => {
  const ca = buildCertificate({
    commonName: "s3",
    extensions: [alternativeNames("DNS:localhost")],
  });
  using directory = TemporaryDirectory.create({ name: "ca" });
  const variables = { ...environment, AWS_CA_BUNDLE: join(directory.path, "ca.pem") };
  const open = async (scheme: string, server: ReturnType<typeof createServer>) => {
    server.on("request", (_, response) => response.end("data"));
    await once(server.listen(0, "localhost"), "listening");
    const endpoint = `${scheme}://localhost:${(server.address() as AddressInfo).port}`;
    const destination = await openDestination({
      location: parseLocation("s3://bucket"),
      s3: { ...DEFAULTS, endpoint },
      environment: variables,
    });
    t.after(() => [destination.close(), server.close()]);
    return async () => `${await destination.read("x", 0, 4)}`;
  };
  const readPlain = await open("http", createServer());
  const readSecure = await open("https", createSecureServer({ cert: ca.pem, key: ca.key }));
  const cause = /AWS_CA_BUNDLE \S+ is not a readable PEM file/;
  assert.match(caBundleWarning(DEFAULTS, variables)!, cause);
  assert.equal(await readPlain(), "data");
  await assert.rejects(readSecure(), cause);
  writeFileSync(variables.AWS_CA_BUNDLE, ca.pem);
  assert.deepEqual([await readSecure(), caBundleWarning(DEFAULTS, variables)], ["data", null]);
});

test("a listing follows continuation tokens", async (t) => {
  const page = (key: string, next: string) =>
    `<ListBucketResult><IsTruncated>${next !== ""}</IsTruncated><NextContinuationToken>${next}</NextContinuationToken><Contents><Key>a&amp;b/${key}</Key><Size>3</Size></Contents></ListBucketResult>`;
  const { destination, requests } = await scripted(t, (_, count) => [
    200,
    count === 1 ? page("x", "t+1=") : page("y", ""),
  ]);
  assert.deepEqual(await destination.list(), [
    { name: "x", sizeBytes: 3 },
    { name: "y", sizeBytes: 3 },
  ]);
  assert.match(requests[1]!.url!, /continuation-token=t%2B1%3D/);
});

test("a permanent error is reported without a retry, and a missing bucket is not a missing object", async (t) => {
  const { destination, requests } = await scripted(t, (_, count) =>
    count === 1 ? [403, failure("RequestTimeTooSkewed")] : [404, failure("NoSuchBucket")],
  );
  await assert.rejects(
    destination.read("x", 0, 1),
    /403 RequestTimeTooSkewed.*check this host's clock/,
  );
  await assert.rejects(destination.read("x", 0, 1), /NoSuchBucket/);
  assert.equal(requests.length, 2);
});

test("the bucket is a subdomain unless the host or the settings rule that out", () => {
  const urlOf = (bucket: string, settings: Partial<S3Settings>) =>
    bucketAddress(bucket, { ...DEFAULTS, endpoint: "https://s3.example.com", ...settings }, {}).url;
  assert.equal(urlOf("b", {}), "https://b.s3.example.com");
  assert.equal(urlOf("b.c", {}), "https://s3.example.com/b.c");
  assert.equal(urlOf("b", { isPathStyle: true }), "https://s3.example.com/b");
  assert.equal(urlOf("b", { endpoint: "http://minio:9000/" }), "http://minio:9000/b");
  assert.throws(() => urlOf("b", { endpoint: "minio:9000" }), /must have the form/);
});

test("a credentials file may have any common encoding, and is read again after a change", async () => {
  using directory = TemporaryDirectory.create({ name: "credentials" });
  const credentialsFile = join(directory.path, "credentials");
  const text = (id: string) =>
    `\ufeff[other]\r\naws_access_key_id=no\r\n[default]\r\naws_access_key_id = ${id} # old\r\naws_secret_access_key="s/+"\r\n`;
  writeFileSync(credentialsFile, text("one"));
  const source = await openCredentials({ ...DEFAULTS, credentialsFile }, contextOf());
  assert.deepEqual(await source.get(), { accessKeyId: "one", secretAccessKey: "s/+" });
  writeFileSync(credentialsFile, text("two"), "utf16le");
  assert.equal((await source.get()).accessKeyId, "two");
  await assert.rejects(
    openCredentials({ ...DEFAULTS, credentialsFile }, contextOf({ AWS_PROFILE: "other" })),
    /profile \[other\] must set/,
  );
  await assert.rejects(openCredentials(DEFAULTS, contextOf()), /no S3 credentials/);
});

test("a credentials command runs again only when its credentials are about to expire", async () => {
  const idsFrom = async (expiration: string) => {
    const credentialsCommand = `echo '{"AccessKeyId":"'$$'","SecretAccessKey":"s","Expiration":"${expiration}"}'`;
    const source = await openCredentials({ ...DEFAULTS, credentialsCommand }, contextOf());
    return new Set([(await source.get()).accessKeyId, (await source.get()).accessKeyId]).size;
  };
  assert.equal(await idsFrom("2999-01-01T00:00:00Z"), 1);
  assert.equal(await idsFrom("2001-01-01T00:00:00Z"), 2);
  const broken = await openCredentials(
    { ...DEFAULTS, credentialsCommand: "echo secret" },
    contextOf(),
  );
  await assert.rejects(broken.get(), { message: "the S3 credentials command did not print JSON" });
});
