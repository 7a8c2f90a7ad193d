/** Loads koffi, the optional dependency through which Kvorum calls the C library. */

import { createRequire } from "node:module";
import { messageOf } from "@kvorum/base";

export type Koffi = typeof import("koffi");

/**
 * The cached result of loading koffi. A failure is cached too, because the journal sink would
 * otherwise retry the load for every log line.
 */
let loaded: Koffi | Error | null = null;

/** Returns koffi, or an error with a one-line message if it is missing or cannot be loaded. */
export function loadKoffi(): Koffi | Error {
  try {
    loaded ??= createRequire(import.meta.url)("koffi") as Koffi;
  } catch (cause) {
    const [reason] = messageOf(cause).split("\n");
    loaded = new Error(`the optional package koffi is not available (${reason})`, { cause });
  }
  return loaded;
}
