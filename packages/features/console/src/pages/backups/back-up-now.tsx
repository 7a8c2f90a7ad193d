import { call, get, sleep } from "../../api/client.ts";
import { isProblem, withTitle } from "../../api/problem.ts";
import type { Attempt } from "../../api/timeout.ts";
import { defineDialog, FormDialog } from "../../ui/dialogs/index.ts";
import { toast } from "../../ui/toast.tsx";
import { Failures } from "./failures.tsx";
import { failuresOf } from "./state.ts";
import type { Full, Member } from "./types.ts";

const IDLE_TIMEOUT_MS = 30_000;
const SNAPSHOT_TIMEOUT_MS = 24 * 3_600_000;
const PROGRESS_POLL_MS = 5000;

const readMembers = async (signal: AbortSignal) =>
  (await get<{ members: Member[] }>("backups/status", {}, signal)).members;

/** A large snapshot can take any time, so the timeout runs only while no healthy member is busy. */
async function followProgress({ signal, progress }: Attempt): Promise<void> {
  for (;;) {
    await sleep(PROGRESS_POLL_MS, signal);
    if (signal.aborted) return;
    // A status that cannot be read is no progress, which the timeout reports.
    const members = await readMembers(signal).catch(() => []);
    if (members.some(({ backup }) => backup?.healthy && backup.activity !== null)) progress();
  }
}

async function backUp({ signal, progress }: Attempt): Promise<void> {
  const finished = new AbortController();
  void followProgress({ signal: AbortSignal.any([signal, finished.signal]), progress });
  try {
    const { revision } = await call<Full>("POST", "backups", {
      signal,
      timeoutMs: SNAPSHOT_TIMEOUT_MS,
    });
    toast(`Archived a full snapshot of revision ${revision}`);
  } catch (error) {
    if (!isProblem(error, "NoResponse")) throw error;
    throw withTitle("The snapshot has not been archived. The member may still be trying.", error);
  } finally {
    finished.abort();
  }
}

/** Its argument reloads the list of backups. */
export const backUpNow = defineDialog({
  id: "back-up-now",
  title: "Back up now",
  read: (_reload: () => void, signal) => readMembers(signal),
  basis: (members) => members.flatMap(failuresOf).map(([operation]) => operation),
  render: (reload, members) => (
    <FormDialog
      title="Back up now"
      submitLabel="Back up"
      timeoutMs={IDLE_TIMEOUT_MS}
      action={(attempt) => backUp(attempt).finally(reload)}
    >
      <p>This archives a full snapshot. It continues if you close this dialog.</p>
      <Failures members={members} />
    </FormDialog>
  ),
});
