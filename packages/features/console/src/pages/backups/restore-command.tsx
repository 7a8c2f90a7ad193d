/** Shows the command that restores one point of the archive. */

import { Copy } from "lucide";
import { useState } from "preact/hooks";
import { formatNumber } from "../../text/format.ts";
import { pathFlag, shellWord } from "../../text/shell.ts";
import { Button } from "../../ui/button.tsx";
import { Dialog, defineDialog } from "../../ui/dialogs/index.ts";
import { TextField } from "../../ui/fields.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { copyText } from "../../ui/transfer.ts";
import type { Chain, Listing, Point } from "./types.ts";

export interface RestorePoint {
  readonly listing: Listing;
  readonly chain: Chain;
  readonly point: Point;
}

const DEFAULT_DATA_DIR = "~/restored.etcd";
/** These ports leave the default ones to a member that runs on the same host. */
const START_FLAGS = [
  "--listen-client-urls=http://127.0.0.1:32379",
  "--advertise-client-urls=http://127.0.0.1:32379",
  "--listen-peer-urls=http://127.0.0.1:32380",
];

export const restoreCommand = defineDialog({
  id: "restore-command",
  render: (point: RestorePoint) => <CommandDialog {...point} />,
});

function CommandDialog({ listing: { destination, restore }, chain, point }: RestorePoint) {
  const [dataDir, setDataDir] = useState(DEFAULT_DATA_DIR);
  const [identityFile, setIdentityFile] = useState(restore.identityFile);
  const isEncrypted = restore.encrypted || chain.fulls.some(({ encrypted }) => encrypted);
  const dataDirFlag = pathFlag("data-dir", dataDir || DEFAULT_DATA_DIR);
  const flags = [
    ...[`--from=${destination}`, ...restore.flags].map(shellWord),
    ...(isEncrypted ? [pathFlag("backup-age-identity-file", identityFile || "IDENTITY_FILE")] : []),
    shellWord(`--chain=${chain.name}`),
    `--index=${point.index}`,
    dataDirFlag,
  ];
  const command = ["kvorum backup restore", ...flags].join(" \\\n  ");
  const startCommand = [`etcd ${dataDirFlag}`, ...START_FLAGS].join(" \\\n  ");
  const lacksCredentials =
    destination.startsWith("s3:") &&
    !restore.flags.some((flag) => flag.startsWith("--backup-s3-cred"));
  const footer = (
    <>
      <Button icon={Copy} onClick={() => copyText(startCommand, "start command")}>
        Copy start command
      </Button>
      <Button variant="primary" icon={Copy} onClick={() => copyText(command, "command")}>
        Copy command
      </Button>
    </>
  );
  return (
    <Dialog title={`Restore revision ${formatNumber(point.revision)}`} isWide footer={footer}>
      <p>
        The command creates the data directory of a new one-member cluster, on the host where you
        run it. It does not change this cluster. To replace this cluster's data instead, follow the
        restore steps in the manual, with these flags except <code>--data-dir</code>.
      </p>
      <TextField label="Data directory" isMono value={dataDir} onValue={setDataDir} />
      {isEncrypted && (
        <TextField
          label="Age identity file"
          isMono
          placeholder="IDENTITY_FILE"
          value={identityFile}
          onValue={setIdentityFile}
          hint="The archive is encrypted, so the command needs the file with the private key."
        />
      )}
      <pre>
        <SafeText text={command} isMultiline maxLength={100_000} />
      </pre>
      <p class="muted">
        The other paths are those on this member's host.
        {lacksCredentials && (
          <>
            {" "}
            Provide the S3 credentials in the <code>AWS_*</code> variables, or add{" "}
            <code>--backup-s3-credentials-command</code>.
          </>
        )}
      </p>
      <p>Then start the restored member, which serves its console on port 32379:</p>
      <pre>
        <SafeText text={startCommand} isMultiline maxLength={100_000} />
      </pre>
    </Dialog>
  );
}
