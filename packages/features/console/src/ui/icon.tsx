import type { IconNode } from "lucide";
import { h } from "preact";

/** A decorative icon from the `lucide` package. */
export function Icon({ icon, size = 16 }: { icon: IconNode; size?: number }) {
  return (
    <svg class="icon" width={size} height={size} viewBox="0 0 24 24" aria-hidden="true">
      {icon.map(([tag, attributes]) => h(tag, attributes as object))}
    </svg>
  );
}
