import type { IconNode } from "lucide";
import type { ButtonHTMLAttributes } from "preact";
import { Icon } from "./icon.tsx";

export interface ButtonProps extends ButtonHTMLAttributes<HTMLButtonElement> {
  variant?: "default" | "primary" | "danger" | "ghost";
  icon?: IconNode | undefined;
  /** The accessible name and tooltip of a button that has only an icon. */
  label?: string;
  isSmall?: boolean;
  /** Shows a spinner and ignores clicks, but keeps the focus. */
  isPending?: boolean;
}

export function Button(props: ButtonProps) {
  const { variant = "default", icon, label, isSmall, isPending, children, ...rest } = props;
  return (
    <button
      type="button"
      class={`button ${variant}${isSmall ? " small" : ""}${children ? "" : " icon-only"}`}
      aria-label={label}
      title={label}
      aria-busy={isPending}
      {...rest}
      {...(isPending && { onClick: (event: Event) => event.preventDefault() })}
    >
      {isPending ? <span class="spinner" /> : icon && <Icon icon={icon} />}
      {children}
    </button>
  );
}
