/** Formats TLS alerts (RFC 8446, section 6) as Go does, and encodes alerts to send. */

import { createCipheriv, createHmac } from "node:crypto";
import { writeSync } from "node:fs";
import type { TLSSocket } from "node:tls";
import { transportDescriptorOf } from "@kvorum/base/node-internals";

export const Alert = {
  HandshakeFailure: 40,
  BadCertificate: 42,
  CertificateExpired: 45,
  UnknownCa: 48,
  CertificateRequired: 116,
} as const;

const ALERT_TEXTS: ReadonlyMap<number, string> = new Map([
  [10, "unexpected message"],
  [20, "bad record MAC"],
  [Alert.HandshakeFailure, "handshake failure"],
  [Alert.BadCertificate, "bad certificate"],
  [43, "unsupported certificate"],
  [44, "revoked certificate"],
  [Alert.CertificateExpired, "expired certificate"],
  [46, "unknown certificate"],
  [47, "illegal parameter"],
  [Alert.UnknownCa, "unknown certificate authority"],
  [51, "error decrypting message"],
  [70, "protocol version not supported"],
  [80, "internal error"],
  [Alert.CertificateRequired, "certificate required"],
  [120, "no application protocol"],
]);

const FATAL = 2;
const ALERT_RECORD = 21;
const ENCRYPTED_RECORD = 23;
const AUTH_TAG_BYTES = 16;
const NONCE_BYTES = 12;

const TLS13_SUITES = {
  TLS_AES_128_GCM_SHA256: { cipher: "aes-128-gcm", keyBytes: 16, hash: "sha256" },
  TLS_AES_256_GCM_SHA384: { cipher: "aes-256-gcm", keyBytes: 32, hash: "sha384" },
  TLS_CHACHA20_POLY1305_SHA256: { cipher: "chacha20-poly1305", keyBytes: 32, hash: "sha256" },
} as const;

/** Go's message for an error that reports a received alert; null for any other error. */
export function remoteAlertText(error: Error): string | null {
  const number = /SSL alert number (\d+)/.exec(error.message)?.[1];
  if (number === undefined) return null;
  return `remote error: tls: ${ALERT_TEXTS.get(Number(number)) ?? `alert(${number})`}`;
}

/**
 * Extracts the secret that `fatalAlertRecord` needs from a `keylog` line. Returns null if the line
 * does not contain that secret.
 */
export function serverTrafficSecret(line: Buffer): Buffer | null {
  return secretOf("SERVER_TRAFFIC_SECRET_0", line);
}

function secretOf(label: string, line: Buffer): Buffer | null {
  const [name, , hex] = line.toString("latin1").trim().split(" ");
  return name === label && hex !== undefined ? Buffer.from(hex, "hex") : null;
}

/**
 * Returns a function that notifies the server that its certificate was rejected. It must be called
 * during the `secureConnect` event, when a TLS 1.3 client has sent nothing under its handshake
 * traffic key. A TLS 1.2 handshake is complete by then, so no alert is sent.
 */
export function rejectionAlerter(socket: TLSSocket): () => void {
  let secret: Buffer | null = null;
  socket.on("keylog", (line) => {
    secret ??= secretOf("CLIENT_HANDSHAKE_TRAFFIC_SECRET", line);
  });
  return () => {
    const record = secret === null ? null : fatalAlertRecord(socket, Alert.BadCertificate, secret);
    const descriptor = transportDescriptorOf(socket);
    if (record === null || descriptor < 0) return;
    try {
      writeSync(descriptor, record);
    } catch {
      // The server has disconnected. The caller reports the rejection, which is the real cause.
    }
  };
}

/**
 * Encodes a fatal alert, which a server writes to the underlying socket before it closes the
 * connection. Node has no API to send an alert, and without an alert a rejected client sees only
 * EOF.
 *
 * The record is valid only during the `secureConnection` event. At that point a TLS 1.2 server has
 * not sent ChangeCipherSpec, so the alert is plaintext. A TLS 1.3 server has sent nothing under its
 * application traffic key, so the sequence number is 0.
 * @returns null if the record cannot be encrypted
 */
export function fatalAlertRecord(
  socket: TLSSocket,
  alert: number,
  trafficSecret: Buffer | null,
): Buffer | null {
  const header = (type: number, length: number): Buffer => Buffer.from([type, 3, 3, 0, length]);
  if (socket.getProtocol() !== "TLSv1.3") {
    return Buffer.concat([header(ALERT_RECORD, 2), Buffer.from([FATAL, alert])]);
  }
  const { standardName } = socket.getCipher();
  if (trafficSecret === null || !Object.hasOwn(TLS13_SUITES, standardName)) return null;
  const suite = TLS13_SUITES[standardName as keyof typeof TLS13_SUITES];
  // HKDF-Expand-Label with an empty context, for outputs of at most one hash block.
  const derive = (label: string, length: number): Buffer =>
    createHmac(suite.hash, trafficSecret)
      .update(Buffer.from([0, length, label.length, ...Buffer.from(label), 0, 1]))
      .digest()
      .subarray(0, length);
  const plaintext = Buffer.from([FATAL, alert, ALERT_RECORD]);
  const recordHeader = header(ENCRYPTED_RECORD, plaintext.length + AUTH_TAG_BYTES);
  const cipher = createCipheriv(
    // The cast is safe, because the overloads for all AEAD ciphers have the same signature.
    suite.cipher as "aes-128-gcm",
    derive("tls13 key", suite.keyBytes),
    derive("tls13 iv", NONCE_BYTES),
    { authTagLength: AUTH_TAG_BYTES },
  ).setAAD(recordHeader);
  return Buffer.concat([
    recordHeader,
    cipher.update(plaintext),
    cipher.final(),
    cipher.getAuthTag(),
  ]);
}
