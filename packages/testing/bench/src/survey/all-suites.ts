/** The survey times every feature through each interface that users call. */

import type { Scenario } from "../scenarios/scenario.ts";
import { surveyScenario } from "./suite.ts";
import { authSuites } from "./suites/auth.ts";
import { commandSuites } from "./suites/commands.ts";
import { consulSuites } from "./suites/consul.ts";
import { grpcSuites } from "./suites/grpc.ts";
import { httpSuites } from "./suites/http.ts";
import { librarySuite } from "./suites/library.ts";
import { proxySuites } from "./suites/proxies.ts";
import { safeguardSuites } from "./suites/safeguards.ts";

export const surveyScenarios: readonly Scenario[] = [
  ...grpcSuites,
  ...authSuites,
  ...proxySuites,
  ...httpSuites,
  ...consulSuites,
  ...commandSuites,
  librarySuite,
  ...safeguardSuites,
].map(surveyScenario);
