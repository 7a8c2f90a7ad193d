/** The steps that follow `kvorum cert renew`. */

import { dirname, join, resolve } from "node:path";
import type { Certificate } from "@kvorum/net";
import type { ClusterDirectory } from "../cluster/cluster-directory.ts";
import { INSTALL_DIR } from "../cluster/layout.ts";
import { bracketed } from "../cluster/names.ts";
import { readCertificates } from "../files/pem-files.ts";
import { isCa } from "../x509/ca.ts";
import { type Step, sh } from "./steps.ts";

export interface CertificateFile {
  readonly path: string;
  /** The first certificate in the file. */
  readonly certificate: Certificate;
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
      text: "Copy the certificates to the hosts, with a tool that replaces files atomically:",
      commands: hosts.map(
        ({ name, host }) =>
          sh`rsync -cp ${join(cluster.path, name)}/*.crt ${`root@${bracketed(host)}:${INSTALL_DIR}/`}`,
      ),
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
