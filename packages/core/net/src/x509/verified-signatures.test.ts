import assert from "node:assert/strict";
import { test } from "node:test";
import type { Certificate } from "./certificate.ts";
import { MAX_VERIFIED_SIGNATURES, VerifiedSignatures } from "./verified-signatures.ts";

const named = (name: string | number) =>
  ({ raw: Buffer.from(`${name}`), publicKey: { raw: Buffer.from(`(${name})`) } }) as Certificate;

test("only the links of a path are remembered, each with its issuer's key", () => {
  const signatures = new VerifiedSignatures();
  const [leaf, intermediate, root] = [named("leaf"), named("intermediate"), named("root")];
  signatures.addPath([leaf, intermediate, root]);
  assert.ok(signatures.has(leaf, intermediate) && signatures.has(intermediate, root));
  assert.ok(!signatures.has(leaf, root) && !signatures.has(named("other"), intermediate));
});

test("the least recently used signature is evicted", () => {
  const signatures = new VerifiedSignatures();
  const root = named("root");
  for (let i = 0; i < MAX_VERIFIED_SIGNATURES; i++) signatures.addPath([named(i), root]);
  for (const name of [0, "new"]) signatures.addPath([named(name), root]);
  assert.deepEqual(
    [0, 1, 2, "new"].map((name) => signatures.has(named(name), root)),
    [true, false, true, true],
  );
});
