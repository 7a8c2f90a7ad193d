/** Empty, loading and error states. */

import { CircleAlert, CircleCheck, type IconNode, Info, TriangleAlert } from "lucide";
import type { ComponentChildren } from "preact";
import type { Resource } from "../api/hooks.ts";
import { Problem } from "../api/problem.ts";
import type { Tone } from "./badge.tsx";
import { Button } from "./button.tsx";
import { Icon } from "./icon.tsx";
import { SafeText } from "./safe-text.tsx";

export interface EmptyStateProps {
  icon: IconNode;
  title: string;
  /** What the user can do next. */
  children?: ComponentChildren;
  actions?: ComponentChildren;
}

export function EmptyState({ icon, title, children, actions }: EmptyStateProps) {
  return (
    <div class="empty-state">
      <span class="empty-icon">
        <Icon icon={icon} size={20} />
      </span>
      <strong>{title}</strong>
      {children && <div class="muted">{children}</div>}
      {actions && <div class="row">{actions}</div>}
    </div>
  );
}

/** A skeleton that fades in after a short delay, so that fast loads do not flicker. */
export function Loading() {
  return (
    <div class="loading" role="status" aria-label="Loading">
      <span />
      <span />
      <span />
    </div>
  );
}

export const TONE_ICONS: { readonly [tone in Tone]: IconNode } = {
  neutral: Info,
  accent: Info,
  success: CircleCheck,
  warning: TriangleAlert,
  danger: CircleAlert,
};

export interface NoticeProps {
  tone?: Tone;
  title?: ComponentChildren;
  children?: ComponentChildren;
  actions?: ComponentChildren;
}

export function Notice({ tone = "accent", title, children, actions }: NoticeProps) {
  return (
    <div class={`notice tone-${tone}`} role={tone === "danger" ? "alert" : "status"}>
      <Icon icon={TONE_ICONS[tone]} />
      <div class="notice-text">
        {title && <strong>{title}</strong>}
        {children && <div>{children}</div>}
      </div>
      {actions && <div class="row">{actions}</div>}
    </div>
  );
}

export function describeError(error: unknown): { title: string; detail: string } {
  if (!(error instanceof Problem)) {
    return { title: error instanceof Error ? error.message : String(error), detail: "" };
  }
  const { title } = error.document;
  const warning = error.mayHaveHappened ? "The change may have been applied. Check first." : "";
  return { title, detail: [error.extraDetail, warning].filter(Boolean).join("\n") };
}

/** Renders nothing if `error` is undefined. */
export function ErrorState({ error, onRetry }: { error: unknown; onRetry?: () => void }) {
  if (error === undefined) return null;
  const { title, detail } = describeError(error);
  const retry = onRetry && (
    <Button isSmall onClick={onRetry}>
      Retry
    </Button>
  );
  return (
    <Notice tone="danger" title={<SafeText text={title} />} actions={retry}>
      {detail && <SafeText text={detail} isMultiline />}
    </Notice>
  );
}

/** Renders a resource's data, or its loading or error state. The shell reports a failed reload. */
export function Loaded<Data>(props: {
  resource: Resource<Data>;
  children: (data: Data) => ComponentChildren;
}) {
  const { data, error, reload } = props.resource;
  return (
    <>
      <ErrorState error={error} onRetry={reload} />
      {data === undefined ? error === undefined && <Loading /> : props.children(data)}
    </>
  );
}
