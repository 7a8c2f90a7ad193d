import type { ComponentChildren } from "preact";

export type Tone = "neutral" | "accent" | "success" | "warning" | "danger";

export function Badge(props: { tone?: Tone; hasDot?: boolean; children: ComponentChildren }) {
  return (
    <span class={`badge tone-${props.tone ?? "neutral"}`}>
      {props.hasDot && <span class="dot" />}
      {props.children}
    </span>
  );
}
