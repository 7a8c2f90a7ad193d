import assert from "node:assert/strict";
import { before, test } from "node:test";
import { type Certificate, leafCertificate } from "@kvorum/net";
import {
  checkAddressByName,
  checkAllowedNames,
  fitsAddress,
  type IdentityRules,
  type NameResolver,
  plainAddress,
} from "./client-identity.ts";
import { Authority, type IssueOptions } from "./testing/authority.ts";

let authority: Authority;

before(async () => {
  authority = await Authority.create();
});

async function client(options: Partial<IssueOptions>): Promise<Certificate> {
  const { cert } = await authority.issue({ commonName: "member", ...options });
  return leafCertificate(cert);
}

function resolver(
  reverse: { readonly [address: string]: readonly string[] },
  addresses: { readonly [name: string]: readonly string[] } = {},
  listed: { readonly [address: string]: readonly string[] } = {},
): NameResolver {
  const lookUp = async (
    table: { readonly [key: string]: readonly string[] },
    key: string,
  ): Promise<readonly string[]> => {
    if (table[key] === undefined) throw new Error(`lookup ${key}: no such host`);
    return table[key];
  };
  return {
    listed: (address) => listed[address] ?? [],
    reverse: (address) => lookUp(reverse, address),
    addresses: (name) => lookUp(addresses, name),
  };
}

const never = new AbortController().signal;

const noRules: IdentityRules = {
  allowedCommonNames: [],
  allowedHostnames: [],
  skipsAddress: false,
  revoked: null,
};

test("fitsAddress() accepts a certificate without SANs from any address", async () => {
  assert.equal(fitsAddress(await client({}), "10.0.0.9"), true);
});

test("fitsAddress() accepts only addresses listed in the certificate", async () => {
  const one = await client({ names: ["10.0.0.1", "fd00::1"] });
  assert.equal(fitsAddress(one, "10.0.0.1"), true);
  assert.equal(fitsAddress(one, "fd00::1"), true);
  assert.throws(() => fitsAddress(one, "10.0.0.2"), {
    name: "IdentityRejected",
    message: /^x509: certificate is valid for 10\.0\.0\.1, .*, not 10\.0\.0\.2$/,
  });
});

test("checkAddressByName() accepts a name found by reverse lookup", async () => {
  const named = await client({ names: ["a.example", "10.0.0.1"] });
  assert.equal(fitsAddress(named, "10.0.0.2"), null);
  await checkAddressByName(named, "10.0.0.2", resolver({ "10.0.0.2": ["A.example."] }), never);
});

test("checkAddressByName() matches a wildcard against any number of labels", async () => {
  const wild = await client({ names: ["*.svc.example"] });
  await checkAddressByName(wild, "10.0.0.2", resolver({ "10.0.0.2": ["a.b.svc.example"] }), never);
  await assert.rejects(
    checkAddressByName(
      wild,
      "10.0.0.2",
      resolver({ "10.0.0.2": ["svc.example", "asvc.example"] }),
      never,
    ),
    { message: 'tls: "10.0.0.2" does not match any of DNSNames ["*.svc.example"]' },
  );
});

test("checkAddressByName() accepts a name that resolves to the address", async () => {
  const named = await client({ names: ["a.example", "b.example"] });
  const addresses = { "b.example": ["10.0.0.7", "10.0.0.2"] };
  await checkAddressByName(named, "10.0.0.2", resolver({}, addresses), never);
  await assert.rejects(checkAddressByName(named, "10.0.0.3", resolver({}, addresses), never), {
    message:
      'tls: "10.0.0.3" does not match any of DNSNames ["a.example" "b.example"] ' +
      "(lookup 10.0.0.3: no such host, lookup a.example: no such host)",
  });
});

test("checkAddressByName() queries DNS only if the hosts file has no match", async () => {
  const named = await client({ names: ["node1.example"] });
  const wild = await client({ names: ["*.example"] });
  const listed = { "127.0.1.1": ["node1.example", "node1"], "10.0.0.2": ["alias"] };
  const unasked = (): never => assert.fail("a name server was asked");
  const fileAlone = { ...resolver({}, {}, listed), reverse: unasked, addresses: unasked };
  await checkAddressByName(named, "127.0.1.1", fileAlone, never);
  await checkAddressByName(wild, "127.0.1.1", fileAlone, never);
  const forward = resolver({}, { "node1.example": ["10.0.0.1"] }, listed);
  await checkAddressByName(named, "10.0.0.1", forward, never);
  const backward = resolver({ "10.0.0.2": ["node2.example"] }, {}, listed);
  await checkAddressByName(wild, "10.0.0.2", backward, never);
  await assert.rejects(checkAddressByName(named, "10.0.0.3", forward, never), {
    name: "IdentityRejected",
  });
});

test("checkAllowedNames() requires an exact common name match", async () => {
  const member = await client({ commonName: "member" });
  const allow = (...allowedCommonNames: string[]): void =>
    checkAllowedNames(member, { ...noRules, allowedCommonNames });
  allow("other", "member");
  assert.throws(() => allow("membe"), { message: "client certificate authentication failed" });
  checkAllowedNames(member, noRules);
});

test("checkAllowedNames() matches host names against SANs only", async () => {
  const member = await client({ commonName: "cn.example", names: ["*.a.example", "10.0.0.1"] });
  const allow = (...allowedHostnames: string[]): void =>
    checkAllowedNames(member, { ...noRules, allowedHostnames });
  allow("x.a.example");
  allow("10.0.0.1");
  for (const rejected of ["a.example", "x.y.a.example", "cn.example", "10.0.0.2"]) {
    assert.throws(() => allow(rejected), { name: "IdentityRejected" }, rejected);
  }
});

test("plainAddress() unmaps IPv4-mapped addresses and drops the zone", () => {
  assert.equal(plainAddress("::ffff:10.0.0.1"), "10.0.0.1");
  assert.equal(plainAddress("fe80::1%eth0"), "fe80::1");
  assert.equal(plainAddress("10.0.0.1"), "10.0.0.1");
});
