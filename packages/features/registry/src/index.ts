/** The extensions that ship with Kvorum, in the order in which they start. */

import { access } from "@kvorum/access";
import { audit } from "@kvorum/audit";
import { backup } from "@kvorum/backup";
import { webConsole } from "@kvorum/console";
import { catalog, consul, dns } from "@kvorum/discovery";
import { denials, diagnosis, settingsReport } from "@kvorum/doctor";
import { example } from "@kvorum/example";
import { history } from "@kvorum/history";
import { join } from "@kvorum/join";
import { limits } from "@kvorum/limits";
import { plainApi } from "@kvorum/plain-api";
import { pprof } from "@kvorum/pprof";
import { schemas } from "@kvorum/schemas";
import type { Extension } from "@kvorum/server/extension";
import { revocations } from "@kvorum/setup";
import { space } from "@kvorum/space";
import { tracing } from "@kvorum/tracing";

// biome-ignore format: one line per extension
export const extensions: readonly Extension[] = [
  tracing,
  audit,
  limits,
  schemas,
  access,
  revocations,
  pprof,
  history,
  plainApi,
  catalog,
  webConsole,
  space,
  join,
  dns,
  consul,
  diagnosis,
  denials,
  settingsReport([audit, backup, limits, plainApi]),
  backup,
  example,
];
