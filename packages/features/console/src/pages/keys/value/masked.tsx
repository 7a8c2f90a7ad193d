/** Hides secrets until the user clicks them. This is not access control. */

import { Eye, EyeOff } from "lucide";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Button } from "../../../ui/button.tsx";
import { EmptyState } from "../../../ui/states.tsx";

export const MASK = "••••••••••••";

export function Masked(props: {
  isMasked: boolean;
  isInline?: boolean;
  children: ComponentChildren;
}) {
  const [isRevealed, setRevealed] = useState(false);
  if (!props.isMasked || isRevealed) return <>{props.children}</>;
  const reveal = (
    <Button icon={Eye} isSmall={props.isInline === true} onClick={() => setRevealed(true)}>
      Reveal
    </Button>
  );
  if (!props.isInline)
    return <EmptyState icon={EyeOff} title="This value may be a secret" actions={reveal} />;
  return (
    <span class="row">
      <span aria-hidden="true">{MASK}</span>
      {reveal}
    </span>
  );
}
