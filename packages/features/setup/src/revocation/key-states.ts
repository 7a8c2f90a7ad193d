/** Determines whether a key is revoked, in the cluster's directory or in a CRL of one of its members. */

import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { messageOf } from "@kvorum/base";
import { unreferencedTimers } from "@kvorum/base/system";
import { CommandError } from "@kvorum/command-kit";
import { TlsInputError } from "@kvorum/net";
import { checkRevocation, IdentityRejected, RevocationList } from "@kvorum/server/settings";
import { readMemberConfig } from "../check/member-settings.ts";
import type { ClusterDirectory } from "../cluster/cluster-directory.ts";
import type { KnownKey } from "../cluster/key-register.ts";
import { CONFIG_FILE } from "../cluster/layout.ts";
import { readText } from "../files/pem-files.ts";

export type KeyState = "valid" | "expired" | "revoked" | "revoked by CRL";

type Serials = Awaited<ReturnType<RevocationList["serials"]>>;

export class KeyStates {
  /** One message for each CRL that could not be read completely. */
  readonly problems: string[] = [];
  readonly #crls: Serials[] = [];

  static async read(cluster: ClusterDirectory): Promise<KeyStates> {
    const states = new KeyStates();
    for (const { name } of cluster.inventory.members) {
      try {
        for (const path of crlFilesOf(join(cluster.path, name))) await states.#add(path);
      } catch (error) {
        if (!(error instanceof TlsInputError || error instanceof CommandError)) throw error;
        states.problems.push(`cannot read the CRL of ${name}: ${messageOf(error)}`);
      }
    }
    return states;
  }

  /** A CRL applies to a key if it lists any of the key's certificates. */
  of(key: Pick<KnownKey, "certificates" | "isRevoked">, nowMs: number): KeyState {
    if (key.isRevoked) return "revoked";
    try {
      for (const crl of this.#crls) checkRevocation(key.certificates, crl);
    } catch (error) {
      if (error instanceof IdentityRejected) return "revoked by CRL";
      throw error;
    }
    return key.certificates[0].notAfterMs < nowMs ? "expired" : "valid";
  }

  async #add(path: string): Promise<void> {
    const list = new RevocationList(path, unreferencedTimers, ({ reason }) =>
      this.problems.push(`cannot read all of ${path}: ${reason}`),
    );
    this.#crls.push(await list.serials());
  }
}

/** If a CRL's path exists only on the member's host, a copy in the member's folder stands for it. */
function crlFilesOf(folder: string): string[] {
  const config = join(folder, CONFIG_FILE);
  if (!existsSync(config) || !readText(config).includes("crl-file")) return [];
  const { clientTls, peerTls } = readMemberConfig([folder], () => {});
  return [clientTls.crlFile, peerTls.crlFile]
    .filter((path) => path !== "")
    .map((path) => (existsSync(path) ? path : join(folder, basename(path))));
}
