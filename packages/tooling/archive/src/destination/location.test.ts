import assert from "node:assert/strict";
import { test } from "node:test";
import { endpointOrigin, parseLocation } from "./location.ts";

test("parseLocation normalizes URLs and paths", () => {
  const directory = { kind: "directory", path: "/a b/c", url: "file:///a%20b/c" };
  for (const text of ["file:///a%20b/c/", "file:///a b/c", "/a b/c"])
    assert.deepEqual(parseLocation(text), directory);
  assert.deepEqual(parseLocation("s3://bucket//a/b/"), {
    kind: "s3",
    bucket: "bucket",
    prefix: "a/b/",
    url: "s3://bucket/a/b",
  });
  assert.deepEqual(parseLocation("s3://bucket"), {
    kind: "s3",
    bucket: "bucket",
    prefix: "",
    url: "s3://bucket",
  });
});

test("parseLocation rejects what it could misread, and never repeats credentials", () => {
  for (const text of [
    "",
    "file://backups",
    "file:backups",
    "gs://bucket",
    "s3:/bucket",
    "s3://",
    "s3://host:9000/b",
    "s3://bucket/a?region=x",
    "s3://bucket/..",
    "~/backups",
    "file:///%zz",
  ]) {
    assert.throws(() => parseLocation(text), /invalid backup URL/, text);
  }
  assert.throws(() => parseLocation("s3://id:se/cret@bucket"), {
    message: "the backup URL must not contain credentials",
  });
});

test("endpointOrigin prefers the flag to the environment, normalizes, and omits credentials", () => {
  const environment = { AWS_ENDPOINT_URL: "http://b.test:9000/" };
  assert.equal(
    endpointOrigin({ endpoint: "https://id:secret@A.test:443/" }, environment),
    "https://a.test",
  );
  assert.equal(endpointOrigin({ endpoint: "" }, environment), "http://b.test:9000");
  assert.equal(endpointOrigin({ endpoint: "" }, {}), "");
});
