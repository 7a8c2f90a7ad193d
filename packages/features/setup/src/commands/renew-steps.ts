/** The steps that follow `kvorum cert renew`. */

import { basename, dirname, join, resolve } from "node:path";
import type { Certificate } from "@kvorum/net";
import { type ClusterDirectory, certificateFilesIn } from "../cluster/cluster-directory.ts";
import type { Member } from "../cluster/inventory.ts";
import { RENEWAL_SCRIPT } from "../cluster/layout.ts";
import type { FileBatch } from "../files/file-batch.ts";
import { readCertificates } from "../files/pem-files.ts";
import { renewalScript } from "../host/scripts.ts";
import { isCa } from "../x509/ca.ts";
import { runUploaded, type Step, sh, upload } from "./steps.ts";

export interface CertificateFile {
  readonly path: string;
  /** The first certificate in the file. */
  readonly certificate: Certificate;
  /** For an adopted certificate, the file that it was read from. It replaces the one in `path`. */
  readonly source?: string;
  /** For an adopted certificate, the names of the one that it replaces. */
  readonly keptNames?: readonly string[];
}

/** @param inCluster - the certificate files of the cluster's members and clients */
export function renewalSteps(
  written: readonly CertificateFile[],
  cluster: ClusterDirectory | null,
  inCluster: readonly CertificateFile[],
): Step[] {
  const steps =
    cluster === null
      ? written.filter(({ certificate }) => isCa(certificate)).map(trustStep)
      : clusterSteps(written, cluster, inCluster);
  const text =
    "Replace any other copies, such as those of applications and browsers. Members need no restart.";
  return [...steps, { text, commands: [] }];
}

/** Adds the script that installs certificates to the folder of each member that has a host. */
export function writeRenewalScripts(batch: FileBatch, cluster: ClusterDirectory): void {
  for (const member of cluster.inventory.isLocal ? [] : cluster.inventory.members) {
    const files = certificateNames(cluster, member);
    if (files.length === 0) continue;
    const script = renewalScript(cluster.path, member, files);
    batch.putFile(join(cluster.path, member.name, RENEWAL_SCRIPT), script);
  }
}

function certificateNames(cluster: ClusterDirectory, { name }: Member): string[] {
  return certificateFilesIn(join(cluster.path, name)).map((path) => basename(path));
}

function trustStep({ path }: CertificateFile): Step {
  const text = `Put ${path} in place of the old CA certificate, on all members and clients.`;
  return { text, commands: [] };
}

function clusterSteps(
  written: readonly CertificateFile[],
  cluster: ClusterDirectory,
  inCluster: readonly CertificateFile[],
): Step[] {
  const outdated = outdatedCaCopies(cluster, inCluster);
  const changed = new Set([...written, ...outdated].map(({ path }) => resolve(dirname(path))));
  const { isLocal, members } = cluster.inventory;
  const hosts = isLocal
    ? []
    : members.filter(({ name }) => changed.has(resolve(cluster.path, name)));
  const steps = [
    {
      text: "The CA was signed again into a new file. Update its copies:",
      commands: outdated.map(({ source, path }) =>
        // A bundle must keep its other CAs.
        readCertificates(path).length > 1
          ? sh`cat ${source} >> ${path}`
          : sh`cp -p ${source} ${path}.new && mv ${path}.new ${path}`,
      ),
    },
    {
      text: "Copy the certificates to the hosts. SSH must log you in as root or as a user with sudo:",
      commands: hosts.map((member) =>
        upload(cluster.path, member, [RENEWAL_SCRIPT, ...certificateNames(cluster, member)]),
      ),
    },
    {
      text: "Install them. A host whose key does not match installs nothing, and explains what to do:",
      commands: hosts.length === 0 ? [] : [runUploaded(hosts, RENEWAL_SCRIPT)],
    },
  ];
  return steps.filter(({ commands }) => commands.length > 0);
}

/** Finds the CA files that have an earlier certificate of a CA, but not its latest one. */
function outdatedCaCopies(cluster: ClusterDirectory, files: readonly CertificateFile[]) {
  const copies = files.filter(({ certificate }) => isCa(certificate));
  return [cluster.ca("client"), cluster.ca("peer")].flatMap(({ ca, path: source }) =>
    copies.flatMap(({ path }) => {
      const versions = readCertificates(path).filter((one) => ca.hasIssued(one));
      const isCurrent = versions.some(({ raw }) => raw.equals(ca.certificate.raw));
      return versions.length === 0 || isCurrent ? [] : [{ source, path }];
    }),
  );
}
