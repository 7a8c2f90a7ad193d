/** Encodes a key and its certificate as PKCS #12 (RFC 7292), which browsers and Java import. */

import { createHash, createHmac, randomBytes } from "node:crypto";
import { encodeDer, Tag } from "@kvorum/net";
import type { Identity } from "./ca.ts";

const oid = (hex: string) => encodeDer(Tag.Oid, Buffer.from(hex, "hex"));
const sequence = (...parts: Buffer[]) => encodeDer(Tag.Sequence, ...parts);
const octets = (bytes: Buffer) => encodeDer(Tag.OctetString, bytes);
const explicit = (value: Buffer) => encodeDer(0xa0, value);
const utf16 = (text: string) => Buffer.from(text, "utf16le").swap16();
const sha256 = (bytes: Buffer): Buffer => createHash("sha256").update(bytes).digest();

const DATA = oid("2a864886f70d010701");
const SHROUDED_KEY_BAG = oid("2a864886f70d010c0a0102");
const CERTIFICATE_BAG = oid("2a864886f70d010c0a0103");
const X509_CERTIFICATE = oid("2a864886f70d01091601");
const FRIENDLY_NAME = oid("2a864886f70d010914");
const LOCAL_KEY_ID = oid("2a864886f70d010915");
const SHA_256 = oid("608648016503040201");

const VERSION = 3;
const MAC_ITERATIONS = 2048;
const MAC_KEY_ID = 3;
const SHA_256_BLOCK_BYTES = 64;

export function encodePkcs12({ certificate, key }: Identity, password: string): Buffer {
  const keyId = sha256(certificate.publicKey.raw).subarray(0, 20);
  // A certificate store needs a distinct name for each subject.
  const name = `${certificate.commonName || "client"} (Kvorum ${keyId.toString("hex", 0, 4)})`;
  const attributes = encodeDer(
    Tag.Set,
    sequence(LOCAL_KEY_ID, encodeDer(Tag.Set, octets(keyId))),
    sequence(FRIENDLY_NAME, encodeDer(Tag.Set, encodeDer(Tag.BmpString, utf16(name)))),
  );
  const data = (bytes: Buffer) => sequence(DATA, explicit(octets(bytes)));
  const safe = (bagType: Buffer, value: Buffer) =>
    data(sequence(sequence(bagType, explicit(value), attributes)));
  const encryption = { cipher: "aes-256-cbc", passphrase: password };
  const contents = sequence(
    safe(CERTIFICATE_BAG, sequence(X509_CERTIFICATE, explicit(octets(certificate.raw)))),
    safe(SHROUDED_KEY_BAG, key.export({ type: "pkcs8", format: "der", ...encryption })),
  );
  const version = encodeDer(Tag.Integer, Buffer.of(VERSION));
  return sequence(version, data(contents), macData(contents, password));
}

function macData(contents: Buffer, password: string): Buffer {
  const salt = randomBytes(16);
  const mac = createHmac("sha256", macKey(password, salt)).update(contents).digest();
  return sequence(
    sequence(sequence(SHA_256, encodeDer(Tag.Null)), octets(mac)),
    octets(salt),
    encodeDer(Tag.Integer, Buffer.of(MAC_ITERATIONS >> 8, MAC_ITERATIONS & 0xff)),
  );
}

/** The key derivation of RFC 7292, B.2, for a key that is as long as one digest. */
function macKey(password: string, salt: Buffer): Buffer {
  const fillBlocks = (bytes: Buffer) =>
    Buffer.alloc(Math.ceil(bytes.length / SHA_256_BLOCK_BYTES) * SHA_256_BLOCK_BYTES, bytes);
  let key: Buffer = Buffer.concat(
    [Buffer.of(MAC_KEY_ID), salt, utf16(`${password}\0`)].map(fillBlocks),
  );
  for (let i = 0; i < MAC_ITERATIONS; i++) key = sha256(key);
  return key;
}
