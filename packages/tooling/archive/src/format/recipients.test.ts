import assert from "node:assert/strict";
import { test } from "node:test";
import { generateIdentity, generateX25519Identity, identityToRecipient } from "age-encryption";
import { checkRecipients } from "./encryption.ts";

test("a classic recipient is rejected next to a post-quantum one, whose protection it would void", async () => {
  const classic = await identityToRecipient(await generateX25519Identity());
  const hybrid = await identityToRecipient(await generateIdentity());
  await checkRecipients([classic]);
  await checkRecipients([hybrid]);
  await assert.rejects(checkRecipients([classic, hybrid]), /age recipients: .*post-quantum/);
});
