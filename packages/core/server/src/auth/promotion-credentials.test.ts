import assert from "node:assert/strict";
import { test } from "node:test";
import { errorTable, etcdserverpb } from "@kvorum/proto";
import { AuthField } from "@kvorum/store";
import { type CallerSide, ServedMemberAlone } from "../testing/served-member-alone.ts";
import { checkPromotion } from "./promotion-credentials.ts";
import { noTokens } from "./signed-tokens.ts";

const promotion = etcdserverpb.encodeMemberPromoteRequest({ ID: 7n });

/** A follower that also plays the leader, so it forwards promotion requests to itself. */
class Forwarding extends ServedMemberAlone {
  passed: string | null = null;

  constructor(...options: ConstructorParameters<typeof ServedMemberAlone>) {
    super(...options);
    this.fake.promote = (_id, credentials) => this.#forward(credentials);
  }

  async #forward(credentials?: () => Promise<string>): Promise<[]> {
    this.passed = await credentials!();
    assert.equal(await credentials!(), this.passed, "all attempts use the same token");
    await checkPromotion(this, this.passed);
    return [];
  }

  async enableAuth(): Promise<void> {
    const apply = (field: number, request: Uint8Array): void =>
      assert.equal(this.apply(field, request, this.store.auth.rootCaller).error, null);
    for (const name of ["root", "reader"]) {
      const user = { name, hashedPassword: Buffer.from("hash(pw)").toString("base64") };
      apply(AuthField.USER_ADD, etcdserverpb.encodeAuthUserAddRequest(user));
    }
    const grant = { user: "root", role: "root" };
    apply(AuthField.USER_GRANT_ROLE, etcdserverpb.encodeAuthUserGrantRoleRequest(grant));
    apply(AuthField.ENABLE, new Uint8Array(0));
  }

  async promoteAs(side: CallerSide): Promise<string> {
    const record = await this.call("/etcdserverpb.Cluster/MemberPromote", promotion, side);
    await new Promise((resolve) => setImmediate(resolve));
    return record.errorText;
  }
}

test("the leader lets only administrators promote, however the forwarding member authenticated them", async () => {
  for (const options of [{}, { tokens: noTokens }]) {
    const member = new Forwarding({ trustsCertificates: true, ...options });
    assert.equal(await member.promoteAs({}), "");
    assert.equal(member.passed, "", "no credentials are forwarded while auth is disabled");
    await checkPromotion(member, "");

    await member.enableAuth();
    assert.equal(await member.promoteAs({ tlsCommonName: "root" }), "");
    assert.match(member.passed, /^token.\.\d+$/);
    const rejections = [
      ["", "UserEmpty"],
      ["bogus.1", "InvalidAuthToken"],
    ] as const;
    for (const [token, code] of rejections) {
      await assert.rejects(checkPromotion(member, token), { message: errorTable[code].text });
    }
  }
});

test("a caller's token is forwarded, and tokens of non-administrators are rejected", async () => {
  const member = new Forwarding();
  await member.enableAuth();
  const logIn = async (name: string): Promise<string> => {
    const request = etcdserverpb.encodeAuthenticateRequest({ name, password: "pw" });
    const { messages } = await member.call("/etcdserverpb.Auth/Authenticate", request);
    return etcdserverpb.decodeAuthenticateResponse(messages[0]!).token;
  };
  const token = await logIn("root");
  assert.equal(await member.promoteAs({ metadata: { authorization: `Bearer ${token}` } }), "");
  assert.equal(member.passed, token);
  await assert.rejects(checkPromotion(member, await logIn("reader")), {
    message: errorTable.PermissionDenied.text,
  });
});
