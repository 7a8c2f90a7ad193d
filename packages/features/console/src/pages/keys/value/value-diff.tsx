import { splitHeader } from "@kvorum/key-formats/consul";
import { parseKubernetes } from "@kvorum/key-formats/kubernetes";
import { isSecret } from "@kvorum/key-formats/secrets";
import { useMemo, useState } from "preact/hooks";
import { useOnce } from "../../../api/hooks.ts";
import { formatNumber } from "../../../text/format.ts";
import { Button } from "../../../ui/button.tsx";
import { SafeText } from "../../../ui/safe-text.tsx";
import { ErrorState, Loading, Notice } from "../../../ui/states.tsx";
import { comparableYaml } from "./kubernetes-yaml.ts";
import { diffValues } from "./line-diff.ts";
import { Masked } from "./masked.tsx";

const LINES_PER_PAGE = 500;
const SIGNS = { same: "", gap: "", added: "+", removed: "−" };

export interface ValueDiffProps {
  /** The key, which decides whether the values are masked. */
  name: string;
  /** Undefined if the key does not exist. */
  before: string | undefined;
  after: string | undefined;
  /** Masks the values even if they do not look like secrets. */
  isMasked?: boolean | undefined;
}

export function ValueDiff({ name, before, after, isMasked }: ValueDiffProps) {
  const [old, next] = [splitHeader(name, before), splitHeader(name, after)];
  return (
    <>
      {(["flags", "session"] as const).map(
        (field) =>
          old[field] !== next[field] && (
            <p
              key={field}
              class="muted small"
            >{`Consul ${field}: ${old[field] || "none"} → ${next[field] || "none"}`}</p>
          ),
      )}
      <ContentDiff name={name} before={old.value} after={next.value} isMasked={isMasked} />
    </>
  );
}

function ContentDiff({ name, before = "", after = "", isMasked }: ValueDiffProps) {
  const looksSecret = useMemo(
    () => isSecret(name, before) || isSecret(name, after),
    [name, before, after],
  );
  const isKubernetes = useMemo(
    () =>
      before + after !== "" &&
      [before, after].every((value) => value === "" || parseKubernetes(name, value) !== null),
    [name, before, after],
  );
  const { data: yaml, error } = useOnce(
    async () => (isKubernetes ? await comparableYaml(before, after) : null),
    [name, before, after],
  );
  if (isKubernetes && yaml === undefined && error === undefined) return <Loading />;
  return (
    <Masked key={name} isMasked={isMasked || looksSecret}>
      <ErrorState error={error} />
      {yaml?.warning && <Notice tone="warning">{yaml.warning}</Notice>}
      <Lines before={yaml?.before ?? before} after={yaml?.after ?? after} />
    </Masked>
  );
}

function Lines({ before, after }: { before: string; after: string }) {
  const lines = useMemo(() => diffValues(before, after), [before, after]);
  const [limit, setLimit] = useState(LINES_PER_PAGE);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users must be able to scroll it
    <section class="diff mono" aria-label="Differences" tabIndex={0}>
      {before === after && (
        <p class="diff-gap">{after === "" ? "The value is empty." : "The values are identical."}</p>
      )}
      {lines.slice(0, limit).map(({ kind, text, oldNumber, newNumber }) =>
        kind === "gap" ? (
          <p class="diff-gap">{text}</p>
        ) : (
          <div class={`diff-line ${kind}`}>
            <span class="wide-only">{oldNumber}</span>
            <span class="wide-only">{newNumber}</span>
            <span class="diff-sign">{SIGNS[kind]}</span>
            <SafeText text={text} isMultiline maxLength={20_000} />
          </div>
        ),
      )}
      {lines.length > limit && (
        <p class="diff-gap">
          <Button isSmall onClick={() => setLimit(limit + LINES_PER_PAGE)}>
            Show more of {formatNumber(lines.length)} lines
          </Button>
        </p>
      )}
    </section>
  );
}
