/** Certificate chains, and whether Go etcd accepts each of them. */

import { encodeDer, Tag } from "../x509/der.ts";
import {
  alternativeNames,
  authorityKeyId,
  basicConstraints,
  type CertificateSpec,
  extendedKeyUsage,
  extension,
  generateKeys,
  hex,
  keyUsage,
  name,
  nameConstraints,
  oid,
  policies,
  requireExplicitPolicy,
  sequence,
  subjectKeyId,
  type TestCertificate,
} from "./certificate-builder.ts";
import {
  ALL,
  type CaseFiles,
  LOOPBACK,
  type MatrixCase,
  NONE,
  type Pki,
  pairOf,
  pems,
  type RemoteRole,
} from "./matrix-case.ts";

/** Overrides for one certificate; `add` is appended to its default extensions. */
type Change = Partial<CertificateSpec> & { readonly add?: readonly Buffer[] };
type Build = MatrixCase["build"];
type Options = Omit<MatrixCase, "name" | "accepted" | "build">;

const EXPIRED: Change = { hours: [-48, -24] };
const UNKNOWN_CRITICAL = extension("2a0304", encodeDer(Tag.Null), true);
const [POLICY_A, POLICY_B, ANY_POLICY] = ["2a0301", "2a0302", "551d2000"];
const CLIENTS: readonly RemoteRole[] = ["client", "peer"];

function files(
  trusted: readonly TestCertificate[],
  leaf: TestCertificate,
  ...presented: readonly TestCertificate[]
): CaseFiles {
  return { ca: pems(trusted), remote: pairOf(leaf, ...presented) };
}

/** A trusted root and a leaf. */
function direct({ root = {}, leaf = {} }: { root?: Change; leaf?: Change }): Build {
  return (pki) => {
    const ca = pki.root(root, ...(root.add ?? []));
    return files([ca], pki.leaf(ca, leaf, ...(leaf.add ?? [])));
  };
}

function threeLevels(pki: Pki, changes: { root?: Change; middle?: Change; leaf?: Change } = {}) {
  const { root = {}, middle = {}, leaf = {} } = changes;
  const ca = pki.root(root, ...(root.add ?? []));
  const issuer = pki.intermediate(ca, middle, ...(middle.add ?? []));
  return { root: ca, middle: issuer, leaf: pki.leaf(issuer, leaf, ...(leaf.add ?? [])) };
}

/** A trusted root, and a leaf that is presented with its intermediate. */
function viaIntermediate(changes: Parameters<typeof threeLevels>[1]): Build {
  return (pki) => {
    const { root, middle, leaf } = threeLevels(pki, changes);
    return files([root], leaf, middle);
  };
}

/** A root with name constraints, and a leaf for 127.0.0.1 with additional names. */
function constrained(
  constraints: Parameters<typeof nameConstraints>[0],
  ...names: string[]
): Build {
  const extensions = [alternativeNames("IP:127.0.0.1", ...names)];
  return direct({ root: { add: [nameConstraints(constraints)] }, leaf: { extensions } });
}

function row(name: string, accepted: readonly RemoteRole[], build: Build, options?: Options) {
  return { name, accepted, build, ...options };
}

const trustAnchors: readonly MatrixCase[] = [
  row("signed by the root", ALL, direct({})),
  row("signed by a presented intermediate", ALL, viaIntermediate({})),
  row("only the intermediate is trusted", ALL, (pki) => {
    const { middle, leaf } = threeLevels(pki);
    return files([middle], leaf);
  }),
  row("only the intermediate is trusted, and the whole chain is presented", ALL, (pki) => {
    const { root, middle, leaf } = threeLevels(pki);
    return files([middle], leaf, middle, root);
  }),
  row("the intermediate is trusted, and its trusted root has expired", ALL, (pki) => {
    const { root, middle, leaf } = threeLevels(pki, { root: EXPIRED });
    return files([root, middle], leaf);
  }),
  row("the leaf itself is trusted", ALL, (pki) => {
    const leaf = pki.leaf(pki.root());
    return files([leaf], leaf);
  }),
  row("intermediates in the wrong order, with an unrelated one", ALL, (pki) => {
    const { root, middle } = threeLevels(pki);
    const lower = pki.intermediate(middle);
    return files([root], pki.leaf(lower), middle, lower, pki.root({ commonName: "unrelated" }));
  }),
  row("two intermediates in the wrong order, with the leaf's issuer last", ALL, (pki) => {
    const { root, middle } = threeLevels(pki);
    const lower = pki.intermediate(middle);
    return files([root], pki.leaf(lower), middle, lower);
  }),
  row("the CA has the same subject as the leaf", ALL, (pki) => {
    const root = pki.root();
    return files([root], pki.leaf(root, { commonName: root.commonName }));
  }),
  row("an old and a new CA share one name", ALL, (pki) => {
    const [former, root] = [pki.root(), pki.root()];
    return files([former, root], pki.leaf(root));
  }),
  row("the CA was renewed with the same key, and the leaf pins the old serial", ALL, (pki) => {
    const keys = generateKeys();
    const former = pki.root({ keys, hours: [-48, -24] }, subjectKeyId(keys));
    const renewed = pki.root({ keys }, subjectKeyId(keys));
    return files([former, renewed], pki.leaf(former, {}, authorityKeyId(former, true)));
  }),
  row("two trusted CAs have cross-signed each other", ALL, (pki) => {
    const [a, b] = [pki.root(), pki.root({ commonName: "cross-signing root" })];
    const crossSign = (ca: TestCertificate, issuer: TestCertificate) =>
      pki.root({ commonName: ca.commonName, keys: ca.keys, issuer });
    return files([crossSign(a, b), crossSign(b, a)], pki.leaf(a));
  }),
  row("a version 1 root", ALL, direct({ root: { version: 1, extensions: [] } })),
  row("the second of two presented intermediates with one key leads to the root", ALL, (pki) => {
    const { root, middle, leaf } = threeLevels(pki);
    const other = pki.root({ commonName: "retired root" });
    const twin = pki.root({ commonName: middle.commonName, keys: middle.keys, issuer: other });
    return files([root], leaf, twin, middle);
  }),
  row("signed by another CA", NONE, (pki) =>
    files([pki.root()], pki.leaf(pki.root({ commonName: "stranger" }))),
  ),
  row("signed by a presented root with the trusted root's name", NONE, (pki) => {
    const impostor = pki.root();
    return files([pki.root()], pki.leaf(impostor), impostor);
  }),
  row("self-signed with the trusted root's name", NONE, (pki) =>
    files([pki.root()], pki.root({ extensions: [LOOPBACK] })),
  ),
  row("the intermediate is missing", NONE, (pki) => {
    const { root, leaf } = threeLevels(pki);
    return files([root], leaf);
  }),
  row("signed by a sibling of the trusted intermediate", NONE, (pki) => {
    const { root, middle, leaf } = threeLevels(pki);
    return files([pki.intermediate(root, { commonName: "sibling" })], leaf, middle, root);
  }),
  row("a trusted certificate follows an untrusted leaf", NONE, (pki) => {
    const root = pki.root();
    return files([root], pki.leaf(pki.root()), pki.leaf(root), root);
  }),
  row("the issuer name has another string type than the CA's subject", NONE, (pki) => {
    const root = pki.root();
    const issuerName = name(root.commonName, Tag.PrintableString);
    return files([root], pki.leaf(root, { issuerName }));
  }),
];

const signatures: readonly MatrixCase[] = [
  row("RSA 2048", ALL, direct({ root: { keys: "rsa-2048" }, leaf: { keys: "rsa-2048" } })),
  row("RSA 1024", ALL, direct({ root: { keys: "rsa-1024" }, leaf: { keys: "rsa-1024" } })),
  row("an RSA-PSS signature", ALL, direct({ root: { keys: "rsa-2048" }, leaf: { hash: "pss" } })),
  row("Ed25519", ALL, direct({ root: { keys: "ed25519" }, leaf: { keys: "ed25519" } })),
  row(
    "P-521 and P-384",
    ALL,
    direct({ root: { keys: "P-521" }, leaf: { keys: "P-384", hash: "sha512" } }),
  ),
  row("the root signed itself with SHA-1", ALL, direct({ root: { hash: "sha1" } })),
  row("a leaf signed with SHA-1", NONE, direct({ leaf: { hash: "sha1" } })),
  row("an intermediate signed with SHA-1", NONE, viaIntermediate({ middle: { hash: "sha1" } })),
  row(
    "a leaf signed with MD5",
    NONE,
    direct({ root: { keys: "rsa-2048" }, leaf: { hash: "md5" } }),
  ),
  row("an Ed448 CA", NONE, direct({ root: { keys: "ed448" } })),
  row("an Ed448 leaf", NONE, direct({ leaf: { keys: "ed448" } })),
  row("an RSA 768 CA", NONE, direct({ root: { keys: "rsa-768" } }), { acceptedBy34: ALL }),
  row("a forged leaf signature", NONE, direct({ leaf: { signer: generateKeys() } })),
  row("a forged intermediate", NONE, viaIntermediate({ middle: { signer: generateKeys() } })),
];

const validity: readonly MatrixCase[] = [
  row("an expired leaf", NONE, direct({ leaf: EXPIRED })),
  row("a leaf that is not yet valid", NONE, direct({ leaf: { hours: [24, 48] } })),
  row("an expired intermediate", NONE, viaIntermediate({ middle: EXPIRED })),
  row("an expired root", NONE, direct({ root: EXPIRED })),
  row("the trusted leaf has expired", NONE, (pki) => {
    const leaf = pki.leaf(pki.root(), EXPIRED);
    return files([leaf], leaf);
  }),
  row("a revoked leaf", ["server"], (pki) => {
    const { root, middle, leaf } = threeLevels(pki);
    return { ...files([root], leaf, middle), revoked: [leaf.serial] };
  }),
  row("a revoked intermediate", ["server"], (pki) => {
    const { root, middle, leaf } = threeLevels(pki);
    return { ...files([root, middle], leaf, middle), revoked: [middle.serial] };
  }),
  row("the CRL lists the serial number of a CA that is not presented", ALL, (pki) => {
    const { middle, leaf } = threeLevels(pki);
    return { ...files([middle], leaf), revoked: [middle.serial] };
  }),
  row("a negative serial number", NONE, direct({ leaf: { serial: "fb" } }), { acceptedBy34: ALL }),
  row("a duplicate extension", NONE, direct({ leaf: { add: [LOOPBACK] } })),
  row("an unknown critical extension", NONE, direct({ leaf: { add: [UNKNOWN_CRITICAL] } })),
  row(
    "a root with an unknown critical extension",
    NONE,
    direct({ root: { add: [UNKNOWN_CRITICAL] } }),
  ),
];

const usages: readonly MatrixCase[] = [
  row(
    "key usage is encipherment only",
    ALL,
    direct({
      leaf: { keys: "rsa-2048", add: [keyUsage(0x30), extendedKeyUsage("server", "client")] },
    }),
  ),
  row("any extended key usage", ALL, direct({ leaf: { add: [extendedKeyUsage("any")] } })),
  row(
    "the Netscape type is for object signing",
    ALL,
    direct({
      leaf: { add: [extension("6086480186f8420101", encodeDer(Tag.BitString, hex("0410")))] },
    }),
  ),
  row("for servers only", ["server"], direct({ leaf: { add: [extendedKeyUsage("server")] } })),
  row("for clients only", CLIENTS, direct({ leaf: { add: [extendedKeyUsage("client")] } })),
  row("for code signing", NONE, direct({ leaf: { add: [extendedKeyUsage("codeSigning")] } })),
  row(
    "a root for code signing",
    NONE,
    direct({ root: { add: [extendedKeyUsage("codeSigning")] } }),
  ),
  row("signed by a leaf", NONE, viaIntermediate({ middle: { extensions: [LOOPBACK] } })),
  row(
    "an intermediate with CA:FALSE",
    NONE,
    viaIntermediate({ middle: { extensions: [basicConstraints(false)] } }),
  ),
  row(
    "a version 1 intermediate",
    NONE,
    viaIntermediate({ middle: { version: 1, extensions: [] } }),
  ),
  row("a root with CA:FALSE", NONE, direct({ root: { extensions: [basicConstraints(false)] } })),
  row(
    "a root with keyCertSign but no basic constraints",
    NONE,
    direct({ root: { extensions: [keyUsage(0x04)] } }),
  ),
  row("a root without keyCertSign", NONE, direct({ root: { add: [keyUsage(0x80)] } })),
];

const constraints: readonly MatrixCase[] = [
  row(
    "within the path length",
    ALL,
    viaIntermediate({ root: { extensions: [basicConstraints(true, 1)] } }),
  ),
  row(
    "beyond the path length",
    NONE,
    viaIntermediate({ root: { extensions: [basicConstraints(true, 0)] } }),
  ),
  row(
    "all names are permitted",
    ALL,
    constrained(
      {
        permitted: [
          "DNS:example.test",
          "IP:127.0.0.0/255.0.0.0",
          "URI:.example.test",
          "email:example.test",
        ],
      },
      "DNS:A.Example.test",
      "URI:spiffe://a.example.test/etcd",
      "email:ops@example.test",
    ),
  ),
  row(
    "only the common name is outside the permitted domain",
    ALL,
    direct({
      root: { add: [nameConstraints({ permitted: ["DNS:example.test"] })] },
      leaf: { commonName: "node1.other.test" },
    }),
  ),
  row(
    "a non-critical directory name constraint is violated",
    ALL,
    direct({ root: { add: [nameConstraints({ permitted: ["dir:other"] }, false)] } }),
  ),
  row("a critical directory name constraint", NONE, constrained({ permitted: ["dir:leaf"] })),
  row(
    "a DNS name is not permitted",
    NONE,
    constrained({ permitted: ["DNS:example.test"] }, "DNS:badexample.test"),
  ),
  row(
    "a DNS name is excluded",
    NONE,
    constrained({ excluded: ["DNS:example.test"] }, "DNS:a.example.test"),
  ),
  row(
    "a wildcard covers an excluded name",
    NONE,
    constrained({ excluded: ["DNS:a.example.test"] }, "DNS:*.example.test"),
    {
      acceptedBy34: ALL,
    },
  ),
  row("the address is not permitted", NONE, constrained({ permitted: ["IP:10.0.0.0/255.0.0.0"] })),
  row(
    "a URI is not permitted",
    NONE,
    constrained({ permitted: ["URI:example.test"] }, "URI:spiffe://other.test/a"),
  ),
  row(
    "an email address is excluded",
    NONE,
    constrained({ excluded: ["email:a@example.test"] }, "email:a@EXAMPLE.test"),
  ),
  row(
    "the required policy is asserted",
    ALL,
    viaIntermediate({
      middle: { add: [policies(ANY_POLICY), requireExplicitPolicy()] },
      leaf: { add: [policies(POLICY_A)] },
    }),
  ),
  row(
    "the required policy is mapped",
    ALL,
    viaIntermediate({
      middle: {
        add: [
          policies(POLICY_A),
          requireExplicitPolicy(),
          extension("551d21", sequence(sequence(oid(POLICY_A), oid(POLICY_B)))),
        ],
      },
      leaf: { add: [policies(POLICY_B)] },
    }),
  ),
  row(
    "the required policy is missing",
    NONE,
    viaIntermediate({
      middle: { add: [policies(POLICY_A), requireExplicitPolicy()] },
      leaf: { add: [policies(POLICY_B)] },
    }),
    { acceptedBy34: ALL },
  ),
];

const hostNames: readonly MatrixCase[] = [
  row(
    "a DNS name in another case",
    ALL,
    direct({ leaf: { extensions: [alternativeNames("DNS:LocalHost", "IP:127.0.0.1")] } }),
    { host: "localhost" },
  ),
  row(
    "another address",
    ["client"],
    direct({ leaf: { extensions: [alternativeNames("IP:10.9.9.9")] } }),
  ),
  row(
    "another DNS name",
    CLIENTS,
    direct({ leaf: { extensions: [alternativeNames("DNS:other.test", "IP:127.0.0.1")] } }),
    { host: "localhost" },
  ),
  row(
    "the host is only in the common name",
    CLIENTS,
    direct({ leaf: { commonName: "localhost", extensions: [] } }),
    {
      host: "localhost",
    },
  ),
  row(
    "a partial wildcard",
    CLIENTS,
    direct({ leaf: { extensions: [alternativeNames("DNS:local*", "DNS:*", "IP:127.0.0.1")] } }),
    { host: "localhost", acceptedBy34: ALL },
  ),
];

export const chainCases: readonly MatrixCase[] = [
  ...trustAnchors,
  ...signatures,
  ...validity,
  ...usages,
  ...constraints,
  ...hostNames,
];
