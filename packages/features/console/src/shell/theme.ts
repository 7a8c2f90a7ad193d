import { effect, signal } from "@preact/signals";
import { readPreference, writePreference } from "../ui/preferences.ts";

export const THEMES = ["system", "light", "dark"] as const;

export const theme = signal(THEMES.find((name) => name === readPreference("theme")) ?? "system");

export function startTheme(): void {
  effect(() => {
    document.documentElement.dataset["theme"] = theme.value;
    writePreference("theme", theme.value);
  });
}
