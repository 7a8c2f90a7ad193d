/** `kvorum cert issue`: writes a folder with a new key and its certificate. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { badArguments, type FlagSet, invalidInput, type Run } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import type { Certificate } from "@kvorum/net";
import { namesOf } from "../check/report.ts";
import { ClusterDirectory } from "../cluster/cluster-directory.ts";
import { clientFolder, identityFiles, pkcs12Files } from "../cluster/folders.ts";
import { type KnownKey, knownKeys, recordIssued } from "../cluster/key-register.ts";
import { CLIENTS_FOLDER } from "../cluster/layout.ts";
import { parseAlternativeName, parseName } from "../cluster/names.ts";
import { FileBatch, firstUnused, requireUnused } from "../files/file-batch.ts";
import { generatePassword } from "../files/pem-files.ts";
import { KeyStates } from "../revocation/key-states.ts";
import { type CertificateRequest, isSelfSigned } from "../x509/ca.ts";
import { expiryDate, validFor } from "../x509/validity.ts";
import { caSource, checkCaValidity } from "./ca-source.ts";
import { replaceMemberKeys } from "./new-member-keys.ts";
import { daysFlag, defineOfflineRun, pathFlag, textFlag } from "./offline-run.ts";
import { noteMissingPermissions, notePosixShell } from "./platform.ts";
import { type Step, sh, stepLines } from "./steps.ts";

const PASSWORD_FILE = "password";
/** These flags describe a single certificate, so they do not apply to the keys of a member. */
const CERTIFICATE_FLAGS = [
  "out",
  "prefix",
  "common-name",
  "no-common-name",
  "pkcs12",
  "san",
  "peer",
];

export const run: Run = defineOfflineRun(async (session) => {
  const { args, flags } = session;
  if (args[0]!.endsWith(".csr") && existsSync(args[0]!)) {
    throw badArguments(
      "expected a name such as app; cert issue generates a key, and does not sign a CSR",
    );
  }
  const name = parseName(args[0]!, ["ca"]);
  const wanted = requestOf(name, flags);
  const source = caSource(flags);
  const cluster = source instanceof ClusterDirectory ? source : null;
  const members = cluster?.inventory.members ?? [];
  const member = members.find((one) => one.name === name);
  const isNewKey = flags.bool("new-key");
  if (isNewKey && member !== undefined && !CERTIFICATE_FLAGS.some((flag) => flags.isChanged(flag)))
    return await replaceMemberKeys(session, cluster!, member);

  const earlier = cluster === null ? [] : await earlierKeys(session, cluster, name);
  const valid = earlier.filter(({ state }) => state === "valid");
  const model = isNewKey && member === undefined ? earlier[0]?.certificates[0] : undefined;
  const request = model === undefined ? wanted : withNamesOf(model, wanted, flags);
  const isPeer =
    flags.bool("peer") || (model !== undefined && cluster!.ca("peer").ca.hasIssued(model));
  const issuer =
    source instanceof ClusterDirectory ? source.ca(isPeer ? "peer" : "client") : source;
  const parent = cluster === null ? "." : join(cluster.path, CLIENTS_FOLDER);
  const pathOf = (number: number) => join(parent, number === 1 ? name : `${name}-${number}`);
  const path = pathFlag(flags, "out") || (isNewKey ? firstUnused(pathOf) : pathOf(1));
  const isServer = request.hosts.length > 0;
  const prefix = textFlag(flags, "prefix") || `${name}/`;
  const steps =
    valid.length > 0 && member === undefined
      ? replacementSteps(request, path, valid)
      : isServer
        ? []
        : userSteps(request, path, prefix, earlier.length > 0);
  if (valid.length === 0) {
    requireUnused(path, "renew its certificate with kvorum cert renew, or add --new-key");
  } else if (isNewKey) {
    requireUnused(path, "choose another --out");
  } else {
    throw invalidInput(
      `${member ? "the member " : ""}${name} has a valid certificate, which is never overwritten: ${valid[0]!.path}\n` +
        (member
          ? "Add --new-key to replace its keys, or choose another name."
          : `If its key has leaked, first run: kvorum cert revoke ${name}\nFor a second key, add --new-key. To extend it, run kvorum cert renew.`),
    );
  }

  const validity = validFor(daysFlag(flags), session.terminal.wallMs());
  checkCaValidity(session, issuer, validity);
  const identity = await issuer.ca.issue(request, validity);
  const needsPassword = !isServer && request.commonName === null && name !== "root";
  const folder = {
    ...(isServer
      ? identityFiles(name, identity, issuer.ca)
      : clientFolder({ name, path, members }, identity, issuer.ca)),
    ...(flags.bool("pkcs12") ? pkcs12Files(name, identity) : {}),
    ...(needsPassword ? { [PASSWORD_FILE]: `${generatePassword()}\n` } : {}),
  };
  using batch = new FileBatch();
  if (cluster) recordIssued(batch, cluster.path, { name, certificates: [identity.certificate] });
  batch.createFolder(path, folder);
  session.signal.throwIfAborted();
  batch.commit();

  const [files, expires] = [Object.keys(folder), expiryDate(validity)];
  session.print({ folder: path, files, commonName: request.commonName, expires, steps }, [
    `Wrote ${files.join(", ")} to ${path}. The certificate expires on ${expires}.`,
    ...stepLines(steps),
  ]);
  notePosixShell(session, steps);
  noteMissingPermissions(session, path);
  if (isServer && members.length > 0) {
    session.note(
      "This certificate has a new key. To add a name to a member, use kvorum cert renew --san instead.",
    );
  }
  if (request.commonName === "root") session.note("Warning: this certificate has full access.");
  if (!isServer && !issuer.ca.chain.some(isSelfSigned)) {
    session.note(
      `Warning: ${issuer.path} is an intermediate CA. Append its root CA to ${join(path, "ca.crt")} for clients that use OpenSSL.`,
    );
  }
});

function requestOf(label: string, flags: FlagSet): CertificateRequest {
  const hosts = flags.list("san").map(parseAlternativeName);
  if (flags.bool("peer") && hosts.length === 0) throw badArguments("--peer requires --san");
  const commonName = textFlag(flags, "common-name");
  const omitsName = flags.bool("no-common-name");
  if (commonName === "") {
    return { label, hosts, commonName: omitsName || hosts.length > 0 ? null : label };
  }
  if (omitsName) throw badArguments("--common-name cannot be combined with --no-common-name");
  if (!/^[^-].{0,63}$/u.test(commonName)) {
    throw badArguments('--common-name must have at most 64 characters, and not start with "-"');
  }
  return { label, hosts, commonName };
}

/** Returns the keys of a name, newest first. */
async function earlierKeys(session: Session, cluster: ClusterDirectory, name: string) {
  const states = await KeyStates.read(cluster);
  return knownKeys(cluster)
    .filter((key) => key.name === name)
    .map((key) => ({ ...key, state: states.of(key, session.terminal.wallMs()) }))
    .sort((a, b) => b.certificates[0].notBeforeMs - a.certificates[0].notBeforeMs);
}

/** A second key gets the user and the addresses of the first, unless a flag sets them. */
function withNamesOf(
  model: Certificate,
  wanted: CertificateRequest,
  flags: FlagSet,
): CertificateRequest {
  const setsUser = flags.isChanged("common-name") || flags.isChanged("no-common-name");
  return {
    label: wanted.label,
    commonName: setsUser ? wanted.commonName : model.commonName || null,
    hosts: wanted.hosts.length > 0 ? wanted.hosts : namesOf(model),
  };
}

function replacementSteps(
  { label, commonName, hosts }: CertificateRequest,
  path: string,
  replaced: readonly KnownKey[],
): Step[] {
  const hasPassword = hosts.length === 0 && commonName === null && label !== "root";
  return [
    { text: `Give ${path} to everything that uses the old key.`, commands: [] },
    ...(hasPassword ? [passwordStep(label, path)] : []),
    {
      text: "As the administrator, revoke the old key:",
      commands: replaced.map((key) => sh`kvorum cert revoke ${key.path}`),
    },
  ];
}

function passwordStep(user: string, path: string): Step {
  return {
    text: "As the administrator, replace the user's old password:",
    commands: [sh`etcdctl user passwd ${user} --interactive=false < ${join(path, PASSWORD_FILE)}`],
  };
}

function userSteps(
  { label, commonName }: CertificateRequest,
  path: string,
  prefix: string,
  mayExist: boolean,
): Step[] {
  const user = commonName ?? label;
  if (user === "root") return [];
  const passwordFile = join(path, PASSWORD_FILE);
  const login =
    commonName === null
      ? `\nThe certificate names no user, so the application logs in as ${user} with ${passwordFile}.`
      : "";
  return [
    {
      text: `As the administrator, create its user and role${mayExist ? ", unless they still exist" : ""}:`,
      commands: [
        commonName === null
          ? sh`etcdctl user add ${user} --interactive=false < ${passwordFile}`
          : sh`etcdctl user add ${user} --no-password`,
        sh`etcdctl role add ${user}`,
        sh`etcdctl role grant-permission ${user} readwrite --prefix -- ${prefix}`,
        sh`etcdctl user grant-role ${user} ${user}`,
      ],
    },
    ...(mayExist && commonName === null ? [passwordStep(user, path)] : []),
    { text: `Give ${path} to the application.${login}`, commands: [] },
  ];
}
