import { formatNumber } from "../../../text/format.ts";
import { SafeText } from "../../../ui/safe-text.tsx";

/** Lists the first of `count` keys. */
export function KeyPreview(props: { entries: readonly { key: string }[]; count: number }) {
  const { entries, count } = props;
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users must be able to scroll it
    <div class="preview" tabIndex={0}>
      {entries.map(({ key }) => (
        <p key={key} class="mono">
          <SafeText text={key} />
        </p>
      ))}
      {count > entries.length && (
        <p class="muted">and {formatNumber(count - entries.length)} more</p>
      )}
    </div>
  );
}
