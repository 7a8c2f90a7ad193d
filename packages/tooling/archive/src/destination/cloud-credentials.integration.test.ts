/** Every source is pointed at a mock on loopback. No test may leave an endpoint at its default. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { TemporaryDirectory } from "@kvorum/testkit";
import { containerUrl } from "./cloud-credentials.ts";
import { DEFAULT_S3_SETTINGS } from "./location.ts";
import { S3Client } from "./s3-client.ts";
import { openCredentials } from "./s3-credentials.ts";

const EXPECTED = { accessKeyId: "id", secretAccessKey: "secret", sessionToken: "session" };
const KEYS = { AccessKeyId: "id", SecretAccessKey: "secret" };
const JSON_BODY = JSON.stringify({ ...KEYS, Token: "session", Expiration: "2999-01-01T00:00:00Z" });

async function mock(t: TestContext, respond: (url: string) => [status: number, body: string]) {
  const requests: { line: string; headers: IncomingHttpHeaders; body: string }[] = [];
  const server = createServer((request, response) => {
    const { method, url, headers } = request;
    void text(request).then((received) => {
      requests.push({ line: `${method} ${url}`, headers, body: received });
      const [status, body] = respond(url!);
      response.writeHead(status).end(body);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const directory = TemporaryDirectory.create({ name: "token" });
  t.after(() => {
    server.close();
    directory.remove();
  });
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const tokenFile = join(directory.path, "token");
  writeFileSync(tokenFile, "first\n");
  const variables = {
    AWS_ENDPOINT_URL_STS: origin,
    AWS_ROLE_ARN: "arn:aws:iam::1:role/backup",
    AWS_WEB_IDENTITY_TOKEN_FILE: tokenFile,
    AWS_CONTAINER_CREDENTIALS_FULL_URI: `${origin}/v1/credentials`,
    AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: tokenFile,
    AWS_EC2_METADATA_SERVICE_ENDPOINT: origin,
  };
  const open = (credentialsSource: string, changes = {}) =>
    openCredentials(
      { ...DEFAULT_S3_SETTINGS, credentialsSource },
      { environment: { ...variables, ...changes }, region: "us-east-1", tls: () => ({}) },
    );
  return { requests, origin, variables, tokenFile, open };
}

test("web identity exchanges the current token whenever the credentials are about to expire", async (t) => {
  const fields = Object.entries({
    ...KEYS,
    SessionToken: "session",
    Expiration: "2001-01-01T00:00:00Z",
  });
  const xml = fields.map(([name, value]) => `<${name}>${value}</${name}>`).join("");
  const { requests, tokenFile, open } = await mock(t, () => [
    200,
    `<R><Credentials>${xml}</Credentials></R>`,
  ]);
  const source = await open("web-identity");
  assert.deepEqual(await source.get(), EXPECTED);
  writeFileSync(tokenFile, "second");
  await source.get();
  const forms = requests.map(({ body }) => new URLSearchParams(body));
  assert.deepEqual(
    forms.map((form) => form.get("WebIdentityToken")),
    ["first", "second"],
  );
  assert.deepEqual(
    [forms[0]!.get("Action"), forms[0]!.get("RoleArn")],
    ["AssumeRoleWithWebIdentity", "arn:aws:iam::1:role/backup"],
  );
});

test("container credentials are cached until S3 rejects them", async (t) => {
  const { requests, open } = await mock(t, () => [200, JSON_BODY]);
  const source = await open("container");
  assert.deepEqual([await source.get(), await source.get()], [EXPECTED, EXPECTED]);
  source.invalidate();
  await source.get();
  assert.deepEqual(
    requests.map(({ line, headers }) => `${line} ${headers.authorization}`),
    ["GET /v1/credentials first", "GET /v1/credentials first"],
  );
});

test("instance credentials use a session token", async (t) => {
  const roles = "/latest/meta-data/iam/security-credentials/";
  const bodies: Record<string, string> = { "/latest/api/token": "t", [roles]: "backup\n" };
  const { requests, open } = await mock(t, (url) => [200, bodies[url] ?? JSON_BODY]);
  assert.deepEqual(await (await open("instance")).get(), EXPECTED);
  assert.deepEqual(
    requests.map(({ line, headers }) => `${line} ${headers["x-aws-ec2-metadata-token"]}`),
    ["PUT /latest/api/token undefined", `GET ${roles} t`, `GET ${roles}backup t`],
  );
});

test("a failure names its cause", async (t) => {
  const denied =
    "<ErrorResponse><Error><Code>AccessDenied</Code><Message>Not authorized</Message></Error></ErrorResponse>";
  const responses: [number, string][] = [
    [403, denied],
    [200, "secret"],
    [200, "{}"],
    [400, '{"code":"Invalid","message":"no such\\ntask"}'],
    [404, "no association"],
  ];
  const { open } = await mock(t, () => responses.shift()!);
  await assert.rejects(
    (await open("web-identity")).get(),
    /127\.0\.0\.1:\d+: status 403 AccessDenied: Not authorized$/,
  );
  for (const expected of [
    /the credentials service did not return JSON$/,
    /source container returned no AccessKeyId/,
    /status 400 Invalid: no such task$/,
    /status 404: no association$/,
  ]) {
    await assert.rejects((await open("container")).get(), expected);
  }
});

test("throttled requests and an expired token are retried", async (t) => {
  const error = (code: string) => `<Error><Code>${code}</Code></Error>`;
  const responses: [number, string][] = [
    [503, ""],
    [400, error("Throttling")],
    [200, JSON_BODY],
    [400, error("ExpiredToken")],
    [200, JSON_BODY.replace("session", "renewed")],
    [200, "data"],
  ];
  const { requests, origin, variables } = await mock(t, () => responses.shift()!);
  const settings = { ...DEFAULT_S3_SETTINGS, endpoint: origin, credentialsSource: "container" };
  const client = await S3Client.open("bucket", settings, variables);
  t.after(() => client.close());
  assert.equal(`${(await client.send({ method: "GET", key: "a" })).body}`, "data");
  assert.equal(requests.at(-1)!.headers["x-amz-security-token"], "renewed");
});

test("no service is contacted unless it is selected and its settings are valid", async (t) => {
  const { requests, open } = await mock(t, () => [200, JSON_BODY]);
  await assert.rejects(open(""), /no S3 credentials/);
  await assert.rejects(open("auto"), /must be web-identity, container or instance/);
  await assert.rejects(open("web-identity", { AWS_ROLE_ARN: "" }), /annotate the service account/);
  await assert.rejects(open("instance", { AWS_EC2_METADATA_DISABLED: "true" }), /disabled/);
  assert.deepEqual(requests, []);
  // This function only parses the variables.
  assert.throws(() => containerUrl({}), /need AWS_CONTAINER/);
  assert.throws(
    () => containerUrl({ AWS_CONTAINER_CREDENTIALS_FULL_URI: "http://a.invalid" }),
    /HTTPS/,
  );
});
