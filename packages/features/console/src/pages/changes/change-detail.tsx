import { X } from "lucide";
import { useOnce } from "../../api/hooks.ts";
import { canWrite } from "../../api/session.ts";
import type { Change } from "../../api/types.ts";
import { href } from "../../navigation/router.ts";
import { Button } from "../../ui/button.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { Loaded } from "../../ui/states.tsx";
import { ancestorsOf, delimiter } from "../keys/data/location.ts";
import { contentOf, readHistory } from "../keys/data/store.ts";
import { undoOperation } from "../keys/edit/operation-dialog.tsx";
import { restoreDeleted, undoRevision } from "../keys/edit/restore.tsx";
import { titleOf } from "../keys/operations/describe.ts";
import { operationAt } from "../keys/operations/history.ts";
import { moveOf } from "../keys/operations/journal.ts";
import { plainApi } from "../keys/operations/plain-api.ts";
import { journal } from "../keys/operations/stored-journal.ts";
import { ChangeBadge } from "../keys/value/change-badge.tsx";
import { ChangeOrigin } from "../keys/value/change-time.tsx";
import { ValueDiff } from "../keys/value/value-diff.tsx";

export function ChangeDetail(props: { change: Change; prefix: string; onClose(): void }) {
  const { change, onClose } = props;
  const { key, revision } = change;
  const values = useOnce(
    async (signal) => {
      const { changes } = await readHistory(key, { before: revision + 1, limit: 2 }, signal);
      if (changes[0]?.revision !== revision) throw new Error("This change has been compacted.");
      return changes;
    },
    [change],
  );
  const prefix = ancestorsOf(key, delimiter()).at(-1);
  // A top-level key has no prefix but the whole store.
  const selection = prefix === undefined ? { key } : { prefix };
  const { data: own, error } = useOnce(
    async (signal) => ({ operation: await operationAt(plainApi(signal), journal, revision, key) }),
    [change],
  );
  const operation = own?.operation;
  const isKnown = own !== undefined || error !== undefined;
  // Restoring one side of a rename would leave its keys under neither name.
  const isMove = operation !== undefined && moveOf(operation) !== undefined;
  return (
    <div class="split-detail">
      <header class="feed-detail-header">
        <h2 class="grow">
          <SafeText text={key} />
        </h2>
        <Button variant="ghost" icon={X} label="Close details" onClick={onClose} />
      </header>
      <div class="row">
        <ChangeBadge change={change} />
        <span class="muted feed-revision">at revision {revision}</span>
        <a class="button small" href={href("keys", { key, tab: "history", to: revision })}>
          History
        </a>
        {isKnown && !isMove && (
          <a class="button small" href={href("keys", { ...selection, revision: revision - 1 })}>
            Keys before this change
          </a>
        )}
        {canWrite(key) && isKnown && !isMove && change.type === "delete" && (
          <Button
            isSmall
            onClick={() => restoreDeleted({ prefix: props.prefix, deletedAt: revision })}
          >
            Undo the deletion
          </Button>
        )}
        {canWrite(key) && isKnown && !operation && (
          <Button isSmall onClick={() => undoRevision(revision)}>
            Undo this revision
          </Button>
        )}
        {operation && (
          <Button isSmall onClick={() => undoOperation(operation)}>
            Undo the operation
          </Button>
        )}
      </div>
      {operation && (
        <p class="muted">
          <SafeText
            text={`Part of your operation "${titleOf(operation.intent)}"`}
            maxLength={300}
          />
        </p>
      )}
      <Loaded resource={values}>
        {([after, before]) => (
          <>
            <ChangeOrigin change={after!} />
            <ValueDiff name={key} before={contentOf(before)} after={contentOf(after)} />
          </>
        )}
      </Loaded>
    </div>
  );
}
