/** `kvorum cert renew`: signs certificates again. If one of them fails, no file changes. */

import { existsSync } from "node:fs";
import { badArguments, invalidInput, type Run } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import type { Certificate } from "@kvorum/net";
import { ClusterDirectory } from "../cluster/cluster-directory.ts";
import { renewalPath, type StoredCa } from "../files/ca-files.ts";
import { FileBatch } from "../files/file-batch.ts";
import {
  certificatePem,
  readCertificates,
  readKey,
  readPassword,
  withCertificate,
} from "../files/pem-files.ts";
import { Ca, isCa } from "../x509/ca.ts";
import { encodePkcs12 } from "../x509/pkcs12.ts";
import { CA_DAYS, expiryDate, LEAF_DAYS, lifetimeDays, validFor } from "../x509/validity.ts";
import { caSource, checkCaValidity } from "./ca-source.ts";
import { daysFlag, defineOfflineRun, MAX_DAYS } from "./offline-run.ts";
import { type CertificateFile, renewalSteps } from "./renew-steps.ts";
import { stepLines } from "./steps.ts";

export const run: Run = defineOfflineRun([0, Infinity], async (session) => {
  const source = caSource(session.flags);
  const cluster = source instanceof ClusterDirectory ? source : null;
  const issuers =
    source instanceof ClusterDirectory ? [source.ca("client"), source.ca("peer")] : [source];
  const inCluster = cluster?.certificateFiles().map(readFirst) ?? [];
  const targets =
    session.args.length > 0
      ? [...new Set(session.args)].map(readFirst)
      : inCluster.filter(({ certificate }) => !isCa(certificate));
  if (targets.length === 0) throw badArguments("name the certificate files to renew");

  using batch = new FileBatch();
  const renewal = new Renewal(session, batch);
  for (const [issuer, files] of groupByIssuer(targets, issuers)) await renewal.renew(issuer, files);
  session.signal.throwIfAborted();
  batch.commit();

  const steps = renewalSteps(renewal.written, cluster, inCluster);
  const renewed = renewal.written.map(({ path, certificate }) => ({
    file: path,
    expires: expiryDate(certificate),
  }));
  session.print({ renewed, steps }, [
    { header: ["renewed", "expires"], rows: renewed.map(Object.values) },
    ...stepLines(steps),
  ]);
});

function readFirst(path: string): CertificateFile {
  return { path, certificate: readCertificates(path)[0] };
}

/** Verifies each signature. Otherwise, a renewal would certify whatever names a file claims. */
function groupByIssuer(files: readonly CertificateFile[], issuers: readonly StoredCa[]) {
  const groups = new Map<StoredCa, CertificateFile[]>();
  for (const file of files) {
    const issuer = issuers.find(({ ca }) => ca.hasIssued(file.certificate));
    if (issuer === undefined) {
      const names = issuers.map(({ path }) => path).join(" or ");
      throw invalidInput(`${file.path} has no valid signature of ${names}; nothing was renewed`);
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

  constructor(session: Session, batch: FileBatch) {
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
    let longestDays = 0;
    for (const file of issued) {
      const days = this.#days ?? defaultDays(file.certificate);
      longestDays = Math.max(longestDays, days);
      const certificate = await issuer.ca.renew(file.certificate, validFor(days, this.#nowMs));
      if (isCa(certificate)) this.#writeCa(file.path, certificate);
      else this.#writeLeaf(file, certificate);
    }
    checkCaValidity(this.#session, issuer, validFor(longestDays, this.#nowMs));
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

  #writeLeaf({ path, certificate: previous }: CertificateFile, certificate: Certificate): void {
    this.#batch.replaceFile(path, withCertificate(path, previous, certificate));
    this.written.push({ path, certificate });
    const stem = path.replace(/\.crt$/, "");
    const [bundle, passwordFile, keyFile] = [`${stem}.p12`, `${stem}.p12.password`, `${stem}.key`];
    if (![bundle, passwordFile, keyFile].every((file) => existsSync(file))) return;
    const identity = { certificate, key: readKey(keyFile) };
    this.#batch.replaceFile(bundle, encodePkcs12(identity, readPassword(passwordFile)));
    this.written.push({ path: bundle, certificate });
  }
}

function defaultDays(certificate: Certificate): number {
  const minimum = isCa(certificate) ? CA_DAYS : LEAF_DAYS;
  return Math.min(Math.max(lifetimeDays(certificate), minimum), MAX_DAYS);
}
