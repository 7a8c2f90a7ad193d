import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freePorts } from "@kvorum/base/testing";
import {
  kvorumServer,
  MemberProcess,
  OpensslCa,
  skipWithout,
  TemporaryDirectory,
} from "@kvorum/testkit";

test("the expiry time of the S3 CA is exported", { skip: skipWithout("openssl") }, async () => {
  using directory = TemporaryDirectory.create({ name: "backup" });
  const { cert } = new OpensslCa(directory.path);
  const credentials = join(directory.path, "credentials");
  writeFileSync(credentials, "[default]\naws_access_key_id = a\naws_secret_access_key = b\n");
  const [unusedPort] = await freePorts(1);
  await using member = await MemberProcess.start({
    command: kvorumServer()!,
    flags: [
      "--backup-url=s3://bucket",
      `--backup-s3-endpoint=https://127.0.0.1:${unusedPort}`,
      `--backup-s3-credentials-file=${credentials}`,
      `--backup-s3-ca-file=${cert}`,
    ],
  });
  const metrics = await (await fetch(`${member.clientUrl}/metrics`)).text();
  const [, seconds] = /^kvorum_certificate_\w+\{flag="backup-s3-ca-file",\S+ (\S+)$/m.exec(
    metrics,
  )!;
  assert.equal(Number(seconds) * 1000, Date.parse(new X509Certificate(readFileSync(cert)).validTo));
});
