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
const SLOW_MS = 500;
const MAX_TOASTS = 3;

interface ToastOptions {
  readonly tone?: Tone;
  readonly action?: { readonly label: string; run(): void };
}

type Toast = ToastOptions & { readonly id: number; readonly message: string };

const toasts = signal<readonly Toast[]>([]);
let nextId = 0;

function show(added: Toast): void {
  toasts.value = [...toasts.value, added].slice(-MAX_TOASTS);
}

function dismiss(id: number): void {
  toasts.value = toasts.value.filter((one) => one.id !== id);
}

export function toast(message: string, options: ToastOptions = {}): void {
  const id = nextId++;
  show({ ...options, id, message });
  setTimeout(() => dismiss(id), options.action || options.tone ? LONG_MS : SHORT_MS);
}

export function toastError(error: unknown): void {
  const { title, detail } = describeError(error);
  toast(detail ? `${title}: ${detail.replaceAll("\n", " ")}` : title, { tone: "danger" });
}

/**
 * Runs an action that has no dialog. Shows `pendingMessage` if it takes a moment, and its error if
 * it fails.
 */
export function runWithToast(pendingMessage: string, action: () => Promise<void>): void {
  const id = nextId++;
  const timer = setTimeout(() => show({ id, message: pendingMessage, tone: "neutral" }), SLOW_MS);
  void action()
    .catch(toastError)
    .finally(() => {
      clearTimeout(timer);
      dismiss(id);
    });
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
