import assert from "node:assert/strict";
import { test } from "node:test";
import { type Answer, encode, type Packet } from "dns-packet";
import * as fc from "fast-check";
import { DnsFixture } from "./testing/dns-fixture.ts";
import { queryOf, recordText, responseOf } from "./testing/messages.ts";

const seed = 8600;
const question = { name: "web.service.consul", type: "A" } as const;
const opt = (fields: object = {}) =>
  ({ type: "OPT", name: ".", udpPayloadSize: 4096, ...fields }) as Answer;

function withInstances(count: number): DnsFixture {
  const dns = new DnsFixture();
  for (let id = 0; id < count; id++)
    dns.set(`services/web/${id}`, { address: `10.1.${id >> 8}.${id & 255}:80` });
  return dns;
}

test("a response is authoritative, offers no recursion, and echoes the ID, RD and the question", () => {
  const message = encode({
    id: 513,
    flags: 0x100,
    questions: [{ name: "wEb.SeRvIcE.cOnSuL", type: "A" }],
  });
  const { bytes, packet } = responseOf(withInstances(10).send(message)!);
  assert.deepEqual(
    [packet.id, packet.flag_qr, packet.flag_aa, packet.flag_rd, packet.flag_ra],
    [513, true, true, true, false],
  );
  assert.deepEqual(bytes.subarray(12, message.length), message.subarray(12));
  assert.equal(bytes.length, message.length + 10 * 16);
});

test("addresses are shuffled for each response", () => {
  const dns = withInstances(5);
  const firsts = Array.from({ length: 100 }, () =>
    recordText(dns.query("web.service.consul").packet.answers![0]!),
  );
  assert.equal(new Set(firsts).size, 5);
});

test("UDP is limited to 512 bytes, or the configured size with EDNS0, and an incomplete answer sets TC", () => {
  const dns = withInstances(100);
  for (const [edns, limit] of [
    [undefined, 512],
    [100, 512],
    [800, 800],
    [4096, 1232],
  ] as const) {
    const { bytes, packet } = dns.query("web.service.consul", edns === undefined ? {} : { edns });
    assert.ok(bytes.length <= limit && bytes.length > limit - 16, `${bytes.length} of ${limit}`);
    assert.equal(packet.flag_tc, true);
    assert.deepEqual(packet.additionals!.map(recordText), edns === undefined ? [] : ["OPT 1232"]);
  }
  const { answers, packet } = dns.query("web.service.consul", { protocol: "tcp" });
  assert.deepEqual([answers.length, packet.flag_tc], [100, false]);
});

test("additional records are dropped before answers, without TC", () => {
  const { answers, packet } = withInstances(9).query("web.service.consul SRV");
  assert.deepEqual([answers.length, packet.additionals!.length, packet.flag_tc], [9, 5, false]);
});

test("TCP returns a different subset each time if the records exceed 65,535 bytes", () => {
  const dns = withInstances(2000);
  const [first, second] = [1, 2].map(() =>
    dns.query("web.service.consul SRV", { protocol: "tcp" }),
  );
  assert.ok(first!.bytes.length > 65_400 && first!.answers.length < 2000);
  assert.equal(new Set(first!.answers).size, first!.answers.length);
  assert.notDeepEqual(first!.answers, second!.answers);
});

test("unsupported queries get the matching response code", () => {
  const dns = withInstances(1);
  const rcodeOf = (packet: Packet) => responseOf(dns.send(encode(packet))!).rcode;
  assert.equal(dns.lookUp("example.com"), "REFUSED");
  assert.equal(dns.lookUp(". NS"), "REFUSED");
  assert.equal(dns.lookUp("consul AXFR"), "REFUSED");
  assert.equal(dns.lookUp("consul IXFR"), "REFUSED");
  assert.equal(rcodeOf({ questions: [{ ...question, class: "CH" }] }), "REFUSED");
  assert.equal(rcodeOf({ flags: 5 << 11, questions: [question] }), "NOTIMP");
  assert.equal(rcodeOf({ questions: [] }), "FORMERR");
  assert.equal(rcodeOf({ questions: [question, question] }), "FORMERR");
  assert.equal(rcodeOf({ questions: [question], additionals: [opt(), opt()] }), "FORMERR");
  assert.equal(
    responseOf(dns.send(queryOf("web.service.consul").subarray(0, 20))!).rcode,
    "FORMERR",
  );
  const badVersion = responseOf(
    dns.send(encode({ questions: [question], additionals: [opt({ ednsVersion: 1 })] }))!,
  );
  assert.deepEqual(badVersion.answers, []);
  assert.deepEqual(badVersion.packet.additionals![0], {
    ...badVersion.packet.additionals![0],
    extendedRcode: 1,
    ednsVersion: 0,
  });
  assert.equal(dns.send(encode({ type: "response", questions: [question] })), null);
  assert.equal(dns.send(Buffer.alloc(11)), null);
});

test("a label that contains a dot does not match two labels", () => {
  const message = queryOf("web_service.consul");
  message[message.indexOf("_")] = ".".charCodeAt(0);
  assert.equal(responseOf(withInstances(1).send(message)!).rcode, "NXDOMAIN");
});

test("a client outside the allowed networks is refused with a response no larger than its query", () => {
  const dns = withInstances(10);
  const message = queryOf("web.service.consul", 4096);
  const refused = responseOf(dns.send(message, "udp", "192.0.2.1")!);
  assert.deepEqual([refused.rcode, refused.bytes.length], ["REFUSED", message.length]);
  assert.equal(responseOf(dns.send(message, "udp", "::ffff:10.0.0.1")!).rcode, "NOERROR");
});

test("a message that exceeds the limits is rejected without being parsed", () => {
  const dns = withInstances(1);
  const padded = Buffer.concat([queryOf("web.service.consul"), Buffer.alloc(5000)]);
  const record = { name: "a", type: "A", data: "10.0.0.1" } as const;
  const crowded = encode({ questions: [question], answers: [record, record, record, record] });
  for (const message of [padded, crowded]) {
    const { bytes, rcode } = responseOf(dns.send(message, "tcp")!);
    assert.deepEqual([rcode, bytes.length], ["FORMERR", 12]);
  }
});

const labels = fc.array(
  fc.constantFrom(
    ..."web _web _tcp _ v2 service query node addr dc dc1 ns dns 0a000007 7 arpa in-addr ip6 é".split(
      " ",
    ),
  ),
  { maxLength: 6 },
);
const validQueries = fc
  .tuple(
    labels,
    fc.constantFrom("consul", "sky.test", "arpa"),
    fc.constantFrom("A", "SRV", "TXT", "ANY", "PTR", "SOA"),
    fc.option(fc.nat(0xffff), { nil: undefined }),
  )
  .map(([below, zone, type, edns]) => queryOf(`${[...below, zone].join(".")} ${type}`, edns));
/** Values that are significant as counts, label lengths and compression pointers. */
const edgeByte = fc.oneof(fc.constantFrom(0, 1, 2, 12, 41, 63, 64, 0xc0, 0xff), fc.nat(255));
const corruptQueries = fc
  .tuple(
    validQueries,
    fc.array(fc.tuple(fc.nat(), edgeByte), { maxLength: 4 }),
    fc.uint8Array({ maxLength: 30 }),
    fc.nat(120),
  )
  .map(([valid, edits, tail, length]) => {
    const message = Buffer.concat([valid, tail]);
    for (const [position, byte] of edits) message[position % message.length] = byte;
    return message.subarray(0, length);
  });
const noise = fc.uint8Array({ maxLength: 600 }).map((bytes) => Buffer.from(bytes));

test(`any message yields no response or a well-formed one within the size limit (seed ${seed})`, async () => {
  const dns = withInstances(60);
  dns.set("/skydns/test/sky/web/7", { host: "web.service.consul", text: "t" });
  const rcodes = new Set<string>();
  await fc.assert(
    fc.property(fc.oneof(validQueries, corruptQueries, corruptQueries, noise), (message) => {
      const bytes = dns.send(message);
      assert.equal(bytes === null, message.length < 12 || message[2]! >= 0x80);
      if (bytes === null) return;
      const { packet, rcode } = responseOf(bytes);
      rcodes.add(rcode);
      assert.equal(packet.id, message.readUInt16BE(0));
      assert.ok(
        bytes.length <= (packet.additionals!.some(({ type }) => type === "OPT") ? 1232 : 512),
      );
      if (rcode !== "NOERROR" && rcode !== "NXDOMAIN") assert.ok(bytes.length <= message.length);
    }),
    { seed, numRuns: 10_000 },
  );
  assert.deepEqual([...rcodes].sort(), ["FORMERR", "NOERROR", "NOTIMP", "NXDOMAIN", "REFUSED"]);
  assert.equal(dns.query("web.service.consul", { protocol: "tcp" }).answers.length, 60);
});

test(`no name exists below an NXDOMAIN, as resolvers that minimize queries assume (seed ${seed})`, async () => {
  const dns = new DnsFixture();
  dns.set("services/web/1", { address: "10.0.0.7:80", tags: ["v2", "ns.dc"], node: "web" });
  dns.set("services/web/2", { address: "10.0.0.8:80", node: "v2.ns" });
  const words = "web _web _tcp _v2 v2 service query node addr dc dc1 ns 0a000007".split(" ");
  await fc.assert(
    fc.property(fc.array(fc.constantFrom(...words), { minLength: 1, maxLength: 4 }), (parent) => {
      const name = `${parent.join(".")}.consul`;
      if (dns.lookUp(name) !== "NXDOMAIN") return;
      for (const word of words) assert.equal(dns.lookUp(`${word}.${name}`), "NXDOMAIN");
    }),
    { seed, numRuns: 1000 },
  );
});
