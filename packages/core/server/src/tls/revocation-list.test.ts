/**
 * Tests CRL parsing with lists signed by a CA or by openssl, and with long, random and corrupt
 * lists.
 */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { realTimers } from "@kvorum/base/testing";
import { DerError, encodeDer, leafCertificate } from "@kvorum/net";
import { checkRevocation, IdentityRejected } from "./client-identity.ts";
import { RevocationList } from "./revocation-list.ts";
import { type RevokedSerials, revokedSerials } from "./revoked-serials.ts";
import { Authority } from "./testing/authority.ts";
import { temporaryDirectory } from "./testing/tls-fixture.ts";

test("RevocationList reads DER and PEM, and reloads when the file changes", async (t) => {
  const path = join(temporaryDirectory(t), "crl");
  const authority = await Authority.create();
  const [good, bad] = [
    await authority.issue({ commonName: "good" }),
    await authority.issue({ commonName: "bad" }),
  ];
  const list = new RevocationList(path, realTimers, ({ reason }) => assert.fail(reason));
  assert.throws(() => list.serials(), { message: `open ${path}: no such file or directory` });
  const certificate = leafCertificate(bad.cert);
  for (const format of ["der", "pem"] as const) {
    writeFileSync(path, await authority.revoke([bad], format));
    const revoked = await list.serials();
    assert.equal(list.serials(), revoked);
    assert.throws(
      () => checkRevocation([{ ...certificate, serialNumber: 10n }, certificate], revoked),
      {
        message: `transport: certificate serial ${bad.serialNumber} revoked`,
      },
    );
    checkRevocation([leafCertificate(good.cert)], revoked);
  }
  writeFileSync(path, await authority.revoke([], "der"));
  checkRevocation([certificate], await list.serials());
  writeFileSync(path, "nonsense");
  await assert.rejects(async () => list.serials(), {
    name: "TlsInputError",
    message: `x509: malformed crl in ${path}: not a CRL in DER or PEM format`,
  });
});

test("revokedSerials() reads a long list in many slices", () => {
  const serials = Array.from({ length: 20_000 }, (_, i) => (0x1000000 + i).toString(16));
  const entries = serials.map((serial) => entry(serial, true));
  for (const file of [listOf(entries), pem(listOf(entries))]) {
    const { result, slices } = run(file);
    assert.deepEqual(result, serials.map(toBigInt));
    assert.ok(slices >= 20, `${slices} slices`);
  }
});

test("revokedSerials() round-trips serial numbers and reports corrupt input", () => {
  const seed = 20_261;
  const random = new SeededRandom(seed);
  for (let round = 0; round < 500; round++) {
    const serials = Array.from({ length: random.below(8) }, () => positive(random));
    const entries = serials.map((serial) => entry(serial, random.chance(1, 2)));
    const der = listOf(entries, {
      hasVersion: random.chance(1, 2),
      hasNextUpdate: random.chance(1, 2),
      hasExtensions: random.chance(1, 2),
    });
    const expected = [...new Set(serials.map(toBigInt))];
    const where = `seed ${seed} round ${round}`;
    assert.deepEqual(run(der).result, expected, where);
    assert.deepEqual(run(pem(der, 1 + random.below(80))).result, expected, where);
    const damaged = Buffer.from(der.subarray(0, der.length - random.below(2) * random.below(40)));
    for (let flips = random.below(4); flips >= 0; flips--) {
      damaged[random.below(damaged.length)] = random.below(256);
    }
    try {
      run(damaged);
    } catch (error) {
      assert.ok(error instanceof DerError, `${where}: ${String(error)}`);
    }
  }
});

test("revokedSerials() returns the absolute value of a negative number", () => {
  assert.deepEqual(run(listOf([entry("fb", false)])).result, [5n]);
});

test("every list of a file applies, and later lists only to their issuer", async (t) => {
  const path = join(temporaryDirectory(t), "crl");
  const list = new RevocationList(path, realTimers, ({ reason }) => assert.fail(reason));
  const ders = [listBy("root", "01"), listBy("team", "02"), listBy("other", "03")] as const;
  const [first, second, third] = ders;
  const newline = Buffer.from("\n");
  for (const parts of [
    ders,
    ders.flatMap((der) => [der, newline]),
    ders.map((der) => pem(der)),
    [
      Buffer.from("0 is no tag"),
      pem(first),
      pem(second),
      Buffer.from(String(pem(third)).replaceAll("X509 ", "")),
    ],
    [first, pem(second), third],
    [first, Buffer.from("# team\n"), second, Buffer.from("# other 0\n"), third],
    [Buffer.from(String(pem(first)).replaceAll("X509 ", "")), pem(second), third],
  ]) {
    writeFileSync(path, Buffer.concat(parts));
    const revoked = await list.serials();
    assert.deepEqual(rejectedBy(revoked), ["root 1", "team 1", "team 2", "other 1", "other 3"]);
  }
});

test("a malformed later list is skipped and reported once", async (t) => {
  const path = join(temporaryDirectory(t), "crl");
  const [first, second, third] = [
    listBy("root", "01"),
    listBy("team", "02"),
    listBy("other", "03"),
  ];
  const badName = listBy("team", "02");
  badName[badName.indexOf("team")] = 0xff;
  for (const [parts, reason, later] of [
    [[first, second.subarray(0, 50)], /truncated/, []],
    [[first, badName, third], /invalid attribute value/, ["other 3"]],
    [[first, second.subarray(-67), pem(third)], /not a CRL/, ["other 3"]],
    [[pem(first), pem(second).subarray(90), pem(third)], /not a CRL/, ["other 3"]],
    [[pem(first), pem(second).subarray(0, 90)], /missing END marker/, []],
    [[pem(first), pem(second).subarray(0, 90), pem(third)], /missing END marker/, ["other 3"]],
  ] as const) {
    const skipped: string[] = [];
    const list = new RevocationList(path, realTimers, (one) => skipped.push(one.reason));
    writeFileSync(path, Buffer.concat(parts));
    await list.serials();
    assert.deepEqual(rejectedBy(await list.serials()), ["root 1", "team 1", "other 1", ...later]);
    assert.equal(skipped.length, 1);
    assert.match(skipped[0]!, /^the list at byte \d+: /);
    assert.match(skipped[0]!, reason);
  }
  const unterminated = Buffer.from(String(pem(first)).replace(/-----END.*/, ""));
  assert.deepEqual(run(Buffer.concat([unterminated, pem(second)])).result, [1n, 2n]);
  assert.throws(() => run(Buffer.concat([pem(badName.subarray(0, 50)), pem(first)])), DerError);
});

test("a truncated first PEM list applies completely or is an error", async () => {
  const authority = await Authority.create();
  const revoked = await authority.issue({ commonName: "revoked" });
  const first = String(pem(Buffer.from(await authority.revoke([revoked], "der"))));
  const second = pem(listBy("team", "02"));
  const outcomes = new Set<string>();
  const header = "-----BEGIN X509 CRL-----\n";
  for (
    let length = first.indexOf(header) + header.length;
    length <= first.indexOf("-----END");
    length++
  ) {
    const file = Buffer.concat([Buffer.from(`${first.slice(0, length)}\n`), second]);
    try {
      assert.deepEqual(
        run(file).result,
        [BigInt(`0x${revoked.serialNumber}`), 2n],
        `${length} bytes`,
      );
      outcomes.add(
        length < first.indexOf("-----END") - 8 ? "applies without a signature" : "applies",
      );
    } catch (error) {
      if (!(error instanceof DerError)) throw error;
      outcomes.add("error");
    }
  }
  assert.deepEqual([...outcomes], ["error", "applies without a signature", "applies"]);
});

test("a truncated first list applies once its entries are complete, or it is known to have none", () => {
  const extensions = encodeDer(0xa0, encodeDer(0x30));
  for (const serials of [[], ["01", "03"]]) {
    const der = listOf(serials.map((serial) => entry(serial, false)));
    const shortest = der.indexOf(extensions) + (serials.length === 0 ? 1 : 0);
    const second = String(pem(listBy("team", "02"))).replace("a comment\n", "");
    for (let length = 0; length < der.length; length++) {
      // One line, because a shorter last line is not decoded.
      const text = String(pem(der.subarray(0, length), 1000)).replace(/-----END.*/, "");
      const read = () => run(Buffer.from(text + second)).result;
      if (length < shortest) assert.throws(read, DerError, `${length} bytes`);
      else assert.deepEqual(read(), [...serials.map(toBigInt), 2n], `${length} bytes`);
    }
  }
});

test("a first PEM list that lacks its END marker is reported although it applies", () => {
  const first = String(pem(listBy("root", "01")));
  const truncated = Buffer.from(first.slice(0, first.indexOf("-----END")));
  const steps = revokedSerials(Buffer.concat([truncated, pem(listBy("team", "02"))]));
  let step = steps.next();
  while (!step.done) step = steps.next();
  assert.equal(step.value.lists.length, 2);
  assert.deepEqual(step.value.faults, [
    { reason: "the list at byte 10: missing END marker for X509 CRL", isSkipped: false },
  ]);
});

test("text after a truncated list is not decoded as a part of it", () => {
  const serial = "0102030405060708090a0b0c0d0e0f1011121314";
  const text = String(pem(listOf([entry(serial, false)])));
  const second = pem(listBy("team", "02"));
  for (const comment of ["A".repeat(60), "Certificate Revocation List of the team ".repeat(9)]) {
    for (let lines = 3; lines < text.split("\n").length - 1; lines++) {
      const kept = text.split("\n").slice(0, lines);
      const resultOf = (...between: string[]) => {
        try {
          return run(Buffer.from([...kept, ...between, second].join("\n"))).result;
        } catch (error) {
          return (error as Error).message;
        }
      };
      assert.deepEqual(resultOf(comment), resultOf(), `${lines} lines`);
    }
  }
});

test("the last intact file also applies while a list is malformed", async (t) => {
  const path = join(temporaryDirectory(t), "crl");
  const list = new RevocationList(path, realTimers, () => {});
  const rejectedAfter = async (...parts: Buffer[]) => {
    writeFileSync(path, Buffer.concat(parts));
    await list.refresh();
    return rejectedBy(list.lastUsable).filter((one) => one.startsWith("team"));
  };
  const [team, damaged] = [listBy("team", "02"), listBy("team", "02").subarray(0, 50)];
  assert.deepEqual(await rejectedAfter(listOf([])), []);
  assert.deepEqual(await rejectedAfter(listOf([]), team), ["team 2"]);
  assert.deepEqual(await rejectedAfter(listBy("root", "01"), damaged), ["team 1", "team 2"]);
  assert.deepEqual(await rejectedAfter(listOf([]), damaged), ["team 2"]);
  assert.deepEqual(await rejectedAfter(damaged), ["team 2"]);
  assert.deepEqual(await rejectedAfter(listOf([])), []);
});

test("load() fails only if the entries of a list are unreadable", async (t) => {
  const path = join(temporaryDirectory(t), "crl");
  const load = () => new RevocationList(path, realTimers, () => {}).load();
  await load();
  const valid = pem(listBy("team", "02"));
  writeFileSync(path, Buffer.concat([valid, valid.subarray(0, valid.indexOf("-----END"))]));
  await load();
  for (const parts of [[valid.subarray(0, 90)], [valid, valid.subarray(0, 90)]]) {
    writeFileSync(path, Buffer.concat(parts));
    await assert.rejects(load, { name: "TlsInputError", message: /^x509: malformed crl in / });
  }
});

/** Returns the issuers and serial numbers that are rejected, out of nine certificates. */
function rejectedBy(revoked: RevokedSerials): string[] {
  return ["root", "team", "other"].flatMap((issuerCommonName) =>
    [1n, 2n, 3n].flatMap((serialNumber) => {
      try {
        checkRevocation([{ serialNumber, issuerCommonName }], revoked);
        return [];
      } catch (error) {
        assert.ok(error instanceof IdentityRejected);
        return [`${issuerCommonName} ${serialNumber}`];
      }
    }),
  );
}

function listBy(commonName: string, serial: string): Buffer {
  const type = encodeDer(0x06, Buffer.from("550403", "hex"));
  const attribute = encodeDer(0x30, type, encodeDer(0x0c, Buffer.from(commonName)));
  return listOf([entry(serial, true)], undefined, encodeDer(0x30, encodeDer(0x31, attribute)));
}

function toBigInt(hex: string): bigint {
  return BigInt(`0x${hex}`);
}

function run(file: Buffer): { result: readonly bigint[]; slices: number } {
  const job = revokedSerials(file);
  for (let slices = 0; ; slices++) {
    const step = job.next();
    if (step.done !== true) continue;
    const parts = step.value.lists.flatMap(({ serials }) => serials);
    return { result: parts.flatMap((part) => [...part]), slices };
  }
}

// DER encoding per RFC 5280 -------------------------------------------------------------------

const time = encodeDer(0x17, Buffer.from("260101000000Z"));
const algorithm = encodeDer(0x30, encodeDer(0x06, Buffer.from([0x2a, 0x86, 0x48])));
const reason = encodeDer(0x30, encodeDer(0x30, encodeDer(0x06, Buffer.from([0x55, 0x1d, 0x15]))));

function entry(serial: string, hasReason: boolean): Buffer {
  const number = encodeDer(
    0x02,
    Buffer.from(serial.padStart(serial.length + (serial.length % 2), "0"), "hex"),
  );
  return encodeDer(0x30, number, time, ...(hasReason ? [reason] : []));
}

function listOf(
  entries: readonly Buffer[],
  has = { hasVersion: true, hasNextUpdate: true, hasExtensions: true },
  issuer = encodeDer(0x30),
): Buffer {
  const content = encodeDer(
    0x30,
    ...(has.hasVersion ? [encodeDer(0x02, Buffer.from([1]))] : []),
    algorithm,
    issuer,
    time,
    ...(has.hasNextUpdate ? [time] : []),
    ...(entries.length === 0 ? [] : [encodeDer(0x30, ...entries)]),
    ...(has.hasExtensions ? [encodeDer(0xa0, encodeDer(0x30))] : []),
  );
  return encodeDer(0x30, content, algorithm, encodeDer(0x03, Buffer.alloc(65)));
}

function pem(der: Buffer, width = 64): Buffer {
  const lines = der.toString("base64").replace(new RegExp(`.{${width}}`, "g"), "$&\n");
  return Buffer.from(`a comment\n-----BEGIN X509 CRL-----\n${lines}\n-----END X509 CRL-----\n`);
}

/**
 * Returns a positive serial number of 1 to 20 bytes. DER prepends a zero byte if the high bit is
 * set.
 */
function positive(random: SeededRandom): string {
  const text = Buffer.from(random.bytes(1 + random.below(20)))
    .toString("hex")
    .replace(/^(00)+(?=.)/, "");
  return text >= "8" ? `00${text}` : text;
}
