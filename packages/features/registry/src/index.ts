/** The extensions that ship with Kvorum, in the order in which they start. */

import type { Extension } from "@kvorum/server/extension";
import { audit } from "./audit/extension.ts";
import { backup } from "./backup/extension.ts";
import { catalog } from "./catalog/extension.ts";
import { webConsole } from "./console/extension.ts";
import { consul } from "./consul/extension.ts";
import { diagnosis } from "./diagnosis/extension.ts";
import { dns } from "./dns/extension.ts";
import { example } from "./example/extension.ts";
import { join } from "./join/extension.ts";
import { plainApi } from "./plain-api/extension.ts";
import { pprof } from "./pprof/extension.ts";
import { space } from "./space/extension.ts";
import { tracing } from "./tracing/extension.ts";

// biome-ignore format: one line per extension
export const extensions: readonly Extension[] = [
  tracing,
  audit,
  pprof,
  plainApi,
  catalog,
  webConsole,
  space,
  join,
  dns,
  consul,
  diagnosis,
  backup,
  example,
];
