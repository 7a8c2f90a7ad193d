/** The building blocks of a page. */

import type { ComponentChildren } from "preact";

interface HeadingProps {
  title: ComponentChildren;
  description?: ComponentChildren;
  actions?: ComponentChildren;
}

export function PageHeader({ title, description, actions }: HeadingProps) {
  return (
    <header class="page-header">
      <div>
        <h1>{title}</h1>
        {description && <p class="muted">{description}</p>}
      </div>
      {actions && <div class="row">{actions}</div>}
    </header>
  );
}

/** A `Table` that is a direct child extends to the edges of the card. */
export function Card(props: Partial<HeadingProps> & { children: ComponentChildren }) {
  const { title, description, actions, children } = props;
  return (
    <section class="card">
      {title && (
        <header>
          <div>
            <h2>{title}</h2>
            {description && <p class="muted">{description}</p>}
          </div>
          {actions && <div class="row">{actions}</div>}
        </header>
      )}
      {children}
    </section>
  );
}

/** A headline figure. Put several in a `<div class="stats">`. */
export function Stat(props: { label: string; value: ComponentChildren; hint?: ComponentChildren }) {
  return (
    <div class="stat">
      <div class="stat-label">{props.label}</div>
      <div class="stat-value">{props.value}</div>
      {props.hint && <div class="stat-hint">{props.hint}</div>}
    </div>
  );
}

/** Labeled values that wrap like words. Entries that are false are skipped. */
export function Facts(props: { items: readonly (readonly [string, ComponentChildren] | false)[] }) {
  return (
    <dl class="facts">
      {props.items.map(
        (item) =>
          item && (
            <div key={item[0]}>
              <dt>{item[0]}</dt>
              <dd>{item[1]}</dd>
            </div>
          ),
      )}
    </dl>
  );
}

/** A bar for a fraction between 0 and 1. The figure must also appear as text. */
export function Meter({ fraction, tone = "accent" }: { fraction: number; tone?: string }) {
  return (
    <span class={`meter tone-${tone}`} aria-hidden="true">
      <span style={{ width: `${100 * Math.min(1, fraction)}%` }} />
    </span>
  );
}
