/** `kvorum schema check` */

import { badArguments, CommandError, ExitCode } from "@kvorum/command-kit";
import { defineRun, isProxyList } from "@kvorum/feature-kit/command";
import { cluster } from "@kvorum/transport";
import { ruleOfArguments } from "./schema-file.ts";
import { readRules } from "./stored-rules.ts";
import { checkStored, findingsText } from "./stored-values.ts";

export const run = defineRun(async (session) => {
  const [scope = "", path] = session.args;
  if (path === undefined && session.flags.isChanged("values"))
    throw badArguments("--values needs a file");
  const given = path === undefined ? null : [ruleOfArguments(session)];
  const { client } = await session.etcd();
  // A proxy's namespace would hide the keys that the stored prefixes name.
  if (given === null && isProxyList((await client.unary(cluster.memberList, {})).members))
    throw new CommandError(
      ExitCode.Error,
      "the endpoint is a gRPC proxy; set --endpoints to the members",
    );
  const rules = given ?? (await readRules(client));
  if (
    scope !== "" &&
    !rules.some(({ prefix }) => prefix.startsWith(scope) || scope.startsWith(prefix))
  )
    throw new CommandError(ExitCode.Error, `no schema applies under ${scope}`);
  const findings = await checkStored(session, client, rules, scope);
  session.print(findings, findingsText(findings));
  return findings.violations.length === 0 ? ExitCode.Success : ExitCode.Error;
});
