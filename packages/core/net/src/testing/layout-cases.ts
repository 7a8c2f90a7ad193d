/** Layouts of CA, certificate and key files, and whether Go etcd accepts each of them. */

import { encodePem } from "../tls/pem.ts";
import { hex, type TestCertificate } from "./certificate-builder.ts";
import {
  ALL,
  localIssuer,
  localLeaf,
  type MatrixCase,
  NONE,
  type PemPair,
  pairOf,
  probeCa,
} from "./matrix-case.ts";

type Options = Partial<Pick<MatrixCase, "acceptedByKvorum" | "isConvertedByLibrary">>;

const CONVERTED = { isConvertedByLibrary: true } as const;

function caFile(
  name: string,
  accepted: MatrixCase["accepted"],
  layout: (root: TestCertificate) => string | Buffer,
  options?: Options,
): MatrixCase {
  return {
    name: `CA file: ${name}`,
    accepted,
    ...options,
    build: (pki) => {
      const root = pki.root();
      return { ca: layout(root), remote: pairOf(pki.leaf(root)) };
    },
  };
}

function keyPair(
  name: string,
  accepted: MatrixCase["accepted"],
  layout: (leaf: TestCertificate, chain: string) => PemPair,
  options?: Options & { readonly keys?: "rsa-2048" },
): MatrixCase {
  return {
    name: `key pair: ${name}`,
    accepted,
    ...options,
    build: (pki) => {
      const [root, leaf] = [pki.root(), localLeaf({ keys: options?.keys ?? "P-256" })];
      const local = layout(leaf, leaf.pem + localIssuer.pem);
      return { ca: root.pem, remote: pairOf(pki.leaf(root)), local };
    },
  };
}

const crlf = (text: string): string => text.replaceAll("\n", "\r\n");
const exportKey = ({ keys }: TestCertificate, type: "sec1" | "pkcs1"): string =>
  String(keys.privateKey.export({ type, format: "pem" }));

export const layoutCases: readonly MatrixCase[] = [
  caFile("CRLF, comments and no final newline", ALL, ({ pem }) =>
    crlf(`# ours\n${probeCa.pem}\nsubject=CN = root\n${pem}`).trimEnd(),
  ),
  caFile("base64 on one line", ALL, ({ pem }) => pem.replace(/(?<!-)\n(?!-|$)/g, "")),
  caFile("the label X509 CERTIFICATE", ALL, ({ der }) => encodePem("X509 CERTIFICATE", der)),
  caFile("a private key after the CA", NONE, ({ pem, key }) => pem + key, {
    acceptedByKvorum: ALL,
  }),
  caFile("the CA is commented out", NONE, ({ pem }) => `${probeCa.pem}# ${pem}`),
  caFile("concatenated without a newline", NONE, ({ pem }) => probeCa.pem.trimEnd() + pem),
  caFile("a truncated certificate", NONE, ({ pem, der }) =>
    pem.concat(encodePem("CERTIFICATE", der.subarray(0, 100))),
  ),
  caFile("empty", NONE, () => ""),
  caFile("a byte order mark", NONE, ({ pem }) => `\uFEFF${probeCa.pem}\uFEFF${pem}`, {
    acceptedByKvorum: ALL,
  }),
  caFile("UTF-16", NONE, ({ pem }) => Buffer.from(`\uFEFF${pem}`, "utf16le"), CONVERTED),
  caFile("DER", NONE, ({ der }) => der, CONVERTED),
  keyPair("one file with the key first, and CRLF", ALL, ({ key }, chain) => ({
    cert: crlf(key + chain),
    key: crlf(key + chain),
  })),
  keyPair("a SEC 1 key after EC PARAMETERS", ALL, (leaf, cert) => ({
    cert,
    key: encodePem("EC PARAMETERS", hex("06082a8648ce3d030107")) + exportKey(leaf, "sec1"),
  })),
  keyPair(
    "a PKCS #1 key with the PKCS #8 label",
    ALL,
    (leaf, cert) => ({ cert, key: exportKey(leaf, "pkcs1").replaceAll("RSA PRIVATE", "PRIVATE") }),
    { keys: "rsa-2048" },
  ),
  keyPair(
    "a byte order mark",
    NONE,
    ({ key }, chain) => ({ cert: `\uFEFF${chain}`, key: `\uFEFF${key}` }),
    { acceptedByKvorum: ALL },
  ),
  {
    name: "key pair: the intermediate is only in the CA file",
    accepted: NONE,
    acceptedByKvorum: ALL,
    build: (pki) => {
      const root = pki.root();
      const [remote, local] = [pairOf(pki.leaf(root)), pairOf(localLeaf())];
      return { ca: root.pem + localIssuer.pem, remote, local };
    },
  },
  keyPair("the intermediate before the leaf", NONE, ({ pem, key }) => ({
    cert: localIssuer.pem + pem,
    key,
  })),
  keyPair("the key of another certificate", NONE, (_, cert) => ({ cert, key: localLeaf().key })),
  keyPair("an encrypted key", NONE, ({ keys }, cert) => ({
    cert,
    key: keys.privateKey.export({
      type: "pkcs8",
      format: "pem",
      cipher: "aes-128-cbc",
      passphrase: "secret",
    }),
  })),
];
