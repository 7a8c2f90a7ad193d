/** Keeps the journal in localStorage, so that it survives a reload and all tabs share it. */

import { signal } from "@preact/signals";
import { me } from "../../../api/session.ts";
import { readPreference, writePreference } from "../../../ui/preferences.ts";
import type { Journal, Operation } from "./journal.ts";

/** One reverse proxy can serve several clusters, and one browser several users. */
const storageName = () => `operations ${new URL(".", location.href).pathname} ${me().user ?? ""}`;

/** The journals that the browser has refused to store. */
const unsaved = new Map<string, string>();
const version = signal(0);
let parsed = { json: "[]", operations: [] as readonly Operation[] };

addEventListener("storage", () => version.value++);

/** A component that reads the journal is rendered again when it changes. */
export const journal: Journal = {
  read() {
    void version.value;
    const json = unsaved.get(storageName()) ?? readPreference(storageName()) ?? "[]";
    if (json !== parsed.json) parsed = { json, operations: JSON.parse(json) };
    return parsed.operations;
  },
  write(operations) {
    const [name, json] = [storageName(), JSON.stringify(operations)];
    writePreference(name, json);
    if (readPreference(name) === json) unsaved.delete(name);
    else unsaved.set(name, json);
    version.value++;
  },
};
