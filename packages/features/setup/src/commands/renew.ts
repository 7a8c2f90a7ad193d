/** `kvorum cert renew`: signs certificates again. If one of them fails, no file changes. */

import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { badArguments, invalidInput, type Run } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import type { Certificate } from "@kvorum/net";
import { ClusterDirectory, inventoryText } from "../cluster/cluster-directory.ts";
import { recordFolders } from "../cluster/key-register.ts";
import { INVENTORY_FILE } from "../cluster/layout.ts";
import { parseAlternativeName } from "../cluster/names.ts";
import { renewalPath, type StoredCa } from "../files/ca-files.ts";
import { FileBatch } from "../files/file-batch.ts";
import {
  certificatePem,
  readCertificates,
  readKey,
  readPassword,
  withCertificates,
} from "../files/pem-files.ts";
import { Ca, isCa, isSelfSigned } from "../x509/ca.ts";
import { encodePkcs12 } from "../x509/pkcs12.ts";
import { CA_DAYS, expiryDate, LEAF_DAYS, lifetimeDays, validFor } from "../x509/validity.ts";
import { caSource, checkCaValidity } from "./ca-source.ts";
import { daysFlag, defineOfflineRun, MAX_DAYS, textFlag } from "./offline-run.ts";
import { notePosixShell } from "./platform.ts";
import { type CertificateFile, renewalSteps, writeRenewalScripts } from "./renew-steps.ts";
import {
  adoptedKeySteps,
  adoptedTargets,
  namedTargets,
  readFirst,
  withCopies,
  withoutDuplicates,
  withoutRevoked,
} from "./renew-targets.ts";
import { stepLines } from "./steps.ts";

export const run: Run = defineOfflineRun(async (session) => {
  const source = caSource(session.flags, session.args);
  const cluster = source instanceof ClusterDirectory ? source : null;
  const issuers =
    source instanceof ClusterDirectory ? [source.ca("client"), source.ca("peer")] : [source];
  const inCluster = cluster?.certificateFiles().map(readFirst) ?? [];
  const newNames = session.flags.list("san").map(parseAlternativeName);
  const paths = session.args.length > 0 || cluster === null ? session.args : [cluster.path];
  const adopter = textFlag(session.flags, "adopt");
  if (adopter !== "" && cluster === null) throw badArguments("--adopt needs --dir, not --ca-cert");
  const named =
    adopter === ""
      ? namedTargets(paths, newNames.length > 0)
      : adoptedTargets(session.args, cluster!, adopter);
  if (named.length === 0) throw badArguments("name the certificate files to renew");
  const wanted = withoutDuplicates(newNames.length > 0 ? withCopies(named, inCluster) : named);
  const targets = cluster === null ? wanted : await withoutRevoked(session, cluster, wanted);

  using batch = new FileBatch();
  const renewal = new Renewal(session, batch, newNames);
  for (const [issuer, files] of groupByIssuer(targets, issuers)) await renewal.renew(issuer, files);
  if (cluster !== null) {
    writeRenewalScripts(batch, cluster);
    // Members that are added later get the names of the whole cluster too.
    if (newNames.length > 0 && paths.some((path) => resolve(path) === resolve(cluster.path))) {
      const alternativeNames = [...new Set([...cluster.inventory.alternativeNames, ...newNames])];
      const inventory = inventoryText({ ...cluster.inventory, alternativeNames });
      batch.replaceFile(join(cluster.path, INVENTORY_FILE), inventory);
    }
  }
  const keySteps = adopter === "" ? [] : adoptedKeySteps(named, inCluster);
  session.signal.throwIfAborted();
  const files = targets.map(({ path }) => path);
  // A CRL may later list the serial number of either certificate.
  if (cluster !== null) recordFolders(cluster, files);
  batch.commit();
  if (cluster !== null) recordFolders(cluster, files);

  const steps = [...keySteps, ...renewalSteps(renewal.written, cluster, inCluster)];
  const renewed = renewal.written.map(({ path, certificate }) => ({
    file: path,
    expires: expiryDate(certificate),
  }));
  session.print({ renewed, steps }, [
    { header: ["renewed", "expires"], rows: renewed.map(Object.values) },
    ...stepLines(steps),
  ]);
  notePosixShell(session, steps);
});

/** Verifies each signature. Otherwise, a renewal would certify whatever names a file claims. */
function groupByIssuer(files: readonly CertificateFile[], issuers: readonly StoredCa[]) {
  const groups = new Map<StoredCa, CertificateFile[]>();
  for (const file of files) {
    const issuer = issuers.find(({ ca }) => ca.hasIssued(file.certificate));
    if (issuer === undefined) {
      const names = issuers.map(({ path }) => path).join(" or ");
      throw invalidInput(
        `${file.source ?? file.path} has no valid signature of ${names}; nothing was renewed`,
      );
    }
    if (!groups.has(issuer)) groups.set(issuer, []);
    groups.get(issuer)!.push(file);
  }
  return groups;
}

class Renewal {
  readonly written: CertificateFile[] = [];
  readonly #session: Session;
  readonly #batch: FileBatch;
  readonly #nowMs: number;
  /** Null if each certificate keeps its lifetime. */
  readonly #days: number | null;
  readonly #newNames: readonly string[];

  constructor(session: Session, batch: FileBatch, newNames: readonly string[]) {
    this.#newNames = newNames;
    this.#session = session;
    this.#batch = batch;
    this.#nowMs = session.terminal.wallMs();
    this.#days = session.flags.counter("days") === 0 ? null : daysFlag(session.flags);
  }

  /** Renews the files of one CA. A root CA that has expired or is among them is renewed first. */
  async renew(stored: StoredCa, files: readonly CertificateFile[]): Promise<void> {
    const { publicKey, notAfterMs } = stored.ca.certificate;
    const issued = files.filter(
      ({ certificate }) => !(isCa(certificate) && certificate.publicKey.raw.equals(publicKey.raw)),
    );
    const isDue = issued.length < files.length || notAfterMs < this.#nowMs;
    // If other certificates are renewed too, --days applies to them and not to their CA.
    const caDays = issued.length === 0 ? this.#days : null;
    const issuer = stored.ca.isRoot && isDue ? await this.#renewRoot(stored, caDays) : stored;
    const daysOf = (file: CertificateFile) => this.#days ?? defaultDays(file.certificate);
    const longestDays = Math.max(0, ...issued.map(daysOf));
    checkCaValidity(this.#session, issuer, validFor(longestDays, this.#nowMs));
    for (const file of issued) {
      const validity = validFor(daysOf(file), this.#nowMs);
      const names = [...(file.keptNames ?? []), ...this.#newNames];
      const certificate = await issuer.ca.renew(file.certificate, validity, names);
      if (isCa(certificate)) this.#writeCa(file.path, certificate);
      else this.#writeLeaf(file, certificate, issuer.ca);
    }
  }

  async #renewRoot({ ca, path }: StoredCa, days: number | null): Promise<StoredCa> {
    const validity = validFor(days ?? defaultDays(ca.certificate), this.#nowMs);
    const certificate = await ca.renew(ca.certificate, validity);
    return { ca: new Ca({ certificate, key: ca.key }), path: this.#writeCa(path, certificate) };
  }

  #writeCa(previousPath: string, certificate: Certificate): string {
    const path = renewalPath(previousPath);
    this.#batch.createCertificate(path, certificatePem(certificate));
    this.written.push({ path, certificate });
    return path;
  }

  #writeLeaf({ path }: CertificateFile, certificate: Certificate, issuer: Ca): void {
    const [previous] = readCertificates(path);
    // An intermediate CA that follows the leaf may have been renewed too.
    const intermediates = issuer.chain.filter((ca) => !isSelfSigned(ca));
    const update = (old: Certificate) =>
      old.raw.equals(previous.raw)
        ? certificate
        : (intermediates.find((ca) => isRenewalOf(old, ca)) ?? old);
    this.#batch.replaceFile(path, withCertificates(path, update));
    this.written.push({ path, certificate });
    const stem = path.replace(/\.crt$/, "");
    const [bundle, passwordFile, keyFile] = [`${stem}.p12`, `${stem}.p12.password`, `${stem}.key`];
    if (![bundle, passwordFile, keyFile].every((file) => existsSync(file))) return;
    const identity = { certificate, key: readKey(keyFile) };
    this.#batch.replaceFile(bundle, encodePkcs12(identity, readPassword(passwordFile)));
    this.written.push({ path: bundle, certificate });
  }
}

function isRenewalOf(old: Certificate, next: Certificate): boolean {
  const isSameCa = next.subject === old.subject && next.publicKey.raw.equals(old.publicKey.raw);
  return isSameCa && next.issuer === old.issuer && next.notAfterMs > old.notAfterMs;
}

function defaultDays(certificate: Certificate): number {
  const minimum = isCa(certificate) ? CA_DAYS : LEAF_DAYS;
  return Math.min(Math.max(lifetimeDays(certificate), minimum), MAX_DAYS);
}
