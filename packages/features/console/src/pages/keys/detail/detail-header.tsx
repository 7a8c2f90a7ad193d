import { isUtf8 } from "@kvorum/key-formats/bytes";
import { ArrowLeft, Copy } from "lucide";
import type { ComponentChildren } from "preact";
import { Button } from "../../../ui/button.tsx";
import { Icon } from "../../../ui/icon.tsx";
import { SafeText } from "../../../ui/safe-text.tsx";
import { copyText } from "../../../ui/transfer.ts";
import { ancestorsOf, delimiter, keysHref } from "../data/location.ts";

/** The path of a key or prefix, with a link for each ancestor. */
export function DetailHeader({ path, children }: { path: string; children: ComponentChildren }) {
  const ancestors = ancestorsOf(path, delimiter()).filter((prefix) => prefix !== path);
  const segment = (end: string, index: number) => (
    <SafeText text={end.slice(ancestors[index - 1]?.length)} />
  );
  return (
    <header class="detail-header">
      <a
        class="button ghost icon-only phone-only"
        href={keysHref({})}
        aria-label="Back to the list"
      >
        <Icon icon={ArrowLeft} />
      </a>
      <div class="detail-path grow">
        <h2>
          {ancestors.map((prefix, index) => (
            <a key={prefix} href={keysHref({ prefix })}>
              {segment(prefix, index)}
            </a>
          ))}
          {path === "" ? "All keys" : segment(path, ancestors.length)}
        </h2>
        {path !== "" && isUtf8(path) && (
          <Button
            variant="ghost"
            isSmall
            icon={Copy}
            label="Copy the path"
            onClick={() => copyText(path, "path")}
          />
        )}
      </div>
      <div class="row">{children}</div>
    </header>
  );
}
