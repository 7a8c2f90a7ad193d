/** `kvorum cert list`: shows the keys that the cluster's directory knows. */

import type { Run } from "@kvorum/command-kit";
import { ClusterDirectory } from "../cluster/cluster-directory.ts";
import { knownKeys } from "../cluster/key-register.ts";
import { KeyStates } from "../revocation/key-states.ts";
import { expiryDate } from "../x509/validity.ts";
import { defineOfflineRun, pathFlag } from "./offline-run.ts";

export const run: Run = defineOfflineRun(async (session) => {
  const cluster = new ClusterDirectory(pathFlag(session.flags, "dir"));
  const states = await KeyStates.read(cluster);
  const certificates = knownKeys(cluster)
    .map((key) => ({
      name: key.name,
      user: key.certificates[0].commonName,
      expires: expiryDate(key.certificates[0]),
      state: states.of(key, session.terminal.wallMs()),
      file: key.path,
      keyId: key.keyId,
    }))
    .sort((a, b) => a.name.localeCompare(b.name, "en") || a.file.localeCompare(b.file, "en"));
  const header = ["name", "user", "expires", "state", "file"] as const;
  const rows = certificates.map((one) => header.map((column) => one[column] || "-"));
  session.print({ certificates }, [{ header, rows }]);
  for (const problem of states.problems) session.note(`Warning: ${problem}`);
});
