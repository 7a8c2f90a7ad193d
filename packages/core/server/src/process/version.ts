/** The versions that this binary reports to users and to etcd clients and peers. */

import { KVORUM_COMMIT, KVORUM_VERSION } from "@kvorum/base";

/** The etcd release whose behavior Kvorum implements. */
export const ETCD_VERSION = "3.7.1";

/** The commit of this build, as --version and the startup log report it. */
export const GIT_SHA: string = KVORUM_COMMIT ?? "Not provided";

/** Go's name for the CPU architecture, such as `amd64`. */
export function goArchitecture(nodeArchitecture: string, endianness: "BE" | "LE"): string {
  switch (nodeArchitecture) {
    case "x64":
      return "amd64";
    case "ia32":
      return "386";
    case "ppc64":
      return endianness === "LE" ? "ppc64le" : "ppc64";
    case "loong64":
    case "arm":
    case "arm64":
    case "riscv64":
    case "s390x":
      return nodeArchitecture;
    default:
      return nodeArchitecture;
  }
}

/** The architectures on which etcd runs without an explicit opt-in. */
export const supportedArchitectures: readonly string[] = ["amd64", "arm64", "ppc64le", "s390x"];

export interface Platform {
  /** `process.platform`. */
  readonly operatingSystem: string;
  readonly goArchitecture: string;
  /** `process.version`. */
  readonly nodeVersion: string;
}

/** The four lines of --version, each terminated by a newline. */
export function versionText(platform: Platform): string {
  const operatingSystem =
    platform.operatingSystem === "win32" ? "windows" : platform.operatingSystem;
  return [
    `etcd Version: ${ETCD_VERSION}`,
    `Git SHA: ${GIT_SHA} (Kvorum ${KVORUM_VERSION})`,
    `Go Version: none (Node.js ${platform.nodeVersion})`,
    `Go OS/Arch: ${operatingSystem}/${platform.goArchitecture}`,
    "",
  ].join("\n");
}
