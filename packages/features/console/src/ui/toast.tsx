/** Short notifications of what an action did. */

import { signal } from "@preact/signals";
import { X } from "lucide";
import type { Tone } from "./badge.tsx";
import { Button } from "./button.tsx";
import { Icon } from "./icon.tsx";
import { SafeText } from "./safe-text.tsx";
import { describeError, TONE_ICONS } from "./states.tsx";

const SHORT_MS = 4000;
/** The display time of a toast that the user must read or act on. */
const LONG_MS = 15_000;
const MAX_TOASTS = 3;

interface ToastOptions {
  readonly tone?: Tone;
  readonly action?: { readonly label: string; run(): void };
}

type Toast = ToastOptions & { readonly id: number; readonly message: string };

const toasts = signal<readonly Toast[]>([]);
let nextId = 0;

function dismiss(id: number): void {
  toasts.value = toasts.value.filter((one) => one.id !== id);
}

export function toast(message: string, options: ToastOptions = {}): void {
  const id = nextId++;
  toasts.value = [...toasts.value, { ...options, id, message }].slice(-MAX_TOASTS);
  setTimeout(() => dismiss(id), options.action || options.tone ? LONG_MS : SHORT_MS);
}

export function toastError(error: unknown): void {
  const { title, detail } = describeError(error);
  toast(detail ? `${title}: ${detail.replaceAll("\n", " ")}` : title, { tone: "danger" });
}

export function ToastHost() {
  return (
    <div class="toasts" role="status">
      {toasts.value.map(({ id, message, tone = "success", action }) => (
        <div key={id} class={`toast tone-${tone}`}>
          <Icon icon={TONE_ICONS[tone]} />
          <SafeText text={message} maxLength={300} />
          {action && (
            <Button
              isSmall
              onClick={() => {
                dismiss(id);
                action.run();
              }}
            >
              {action.label}
            </Button>
          )}
          <Button variant="ghost" isSmall icon={X} label="Dismiss" onClick={() => dismiss(id)} />
        </div>
      ))}
    </div>
  );
}
