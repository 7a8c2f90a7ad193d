/** `kvorum cert issue`: writes a folder with a new key and its certificate. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { badArguments, type FlagSet, type Run } from "@kvorum/command-kit";
import { ClusterDirectory } from "../cluster/cluster-directory.ts";
import { clientFolder, identityFiles, pkcs12Files } from "../cluster/folders.ts";
import { CLIENTS_FOLDER } from "../cluster/layout.ts";
import { parseAlternativeName, parseName } from "../cluster/names.ts";
import { FileBatch, requireUnused } from "../files/file-batch.ts";
import { generatePassword } from "../files/pem-files.ts";
import { type CertificateRequest, isSelfSigned } from "../x509/ca.ts";
import { expiryDate, validFor } from "../x509/validity.ts";
import { caSource, checkCaValidity } from "./ca-source.ts";
import { daysFlag, defineOfflineRun, pathFlag, textFlag } from "./offline-run.ts";
import { noteMissingPermissions, notePosixShell } from "./platform.ts";
import { type Step, sh, stepLines } from "./steps.ts";

const PASSWORD_FILE = "password";

export const run: Run = defineOfflineRun([1, 1], async (session) => {
  const { args, flags } = session;
  if (args[0]!.endsWith(".csr") && existsSync(args[0]!)) {
    throw badArguments(
      "expected a name such as app; cert issue generates a key, and does not sign a CSR",
    );
  }
  const name = parseName(args[0]!, ["ca"]);
  const request = requestOf(name, flags);
  const { issuer, parent, members } = destinationOf(flags);
  const path = pathFlag(flags, "out") || join(parent, name);
  const isServer = request.hosts.length > 0;
  const steps = isServer ? [] : userSteps(request, path, textFlag(flags, "prefix") || `${name}/`);
  requireUnused(path, "renew its certificate with kvorum cert renew, or choose another --out");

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

function destinationOf(flags: FlagSet) {
  const source = caSource(flags);
  if (!(source instanceof ClusterDirectory)) return { issuer: source, parent: ".", members: [] };
  return {
    issuer: source.ca(flags.bool("peer") ? "peer" : "client"),
    parent: join(source.path, CLIENTS_FOLDER),
    members: source.inventory.members,
  };
}

function userSteps(
  { label, commonName }: CertificateRequest,
  path: string,
  prefix: string,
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
      text: "As the administrator, create its user and role:",
      commands: [
        commonName === null
          ? sh`etcdctl user add ${user} --interactive=false < ${passwordFile}`
          : sh`etcdctl user add ${user} --no-password`,
        sh`etcdctl role add ${user}`,
        sh`etcdctl role grant-permission ${user} readwrite --prefix -- ${prefix}`,
        sh`etcdctl user grant-role ${user} ${user}`,
      ],
    },
    { text: `Give ${path} to the application.${login}`, commands: [] },
  ];
}
