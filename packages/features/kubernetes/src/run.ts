/** `kvorum kubernetes get` and `kvorum kubernetes decode` */

import { badArguments, CommandError, ExitCode } from "@kvorum/command-kit";
import { defineRun, type Session } from "@kvorum/feature-kit/command";
import { decodeObject, maskSecret, toYaml } from "@kvorum/kubernetes-objects";

const NEWLINE = 0x0a;

class Printer {
  readonly #session: Session;
  #printed = 0;
  #hasMasked = false;

  constructor(session: Session) {
    this.#session = session;
  }

  /** Returns false if the value cannot be decoded. Diagnostics start with `name`. */
  print(name: string, value: Uint8Array, revision?: number): boolean {
    const session = this.#session;
    const showsManagedFields = session.flags.bool("show-managed-fields");
    let decoded: ReturnType<typeof decodeObject>;
    try {
      decoded = decodeObject(value, { revision, showsManagedFields });
    } catch (error) {
      session.note(`${name}: cannot decode the value: ${(error as Error).message}`);
      return false;
    }
    if (decoded.warning !== null) session.note(`${name}: ${decoded.warning}`);
    const object = session.flags.bool("show-secrets") ? decoded.object : maskSecret(decoded.object);
    if (object !== decoded.object && !this.#hasMasked) {
      this.#hasMasked = true;
      session.note("Secrets are masked. Add --show-secrets to print them.");
    }
    if (session.format === "json") session.print(object, []);
    else session.terminal.writeOut(`${this.#printed++ > 0 ? "---\n" : ""}${toYaml(object)}`);
    return true;
  }
}

export const get = defineRun(async (session) => {
  const { args, flags } = session;
  const [key, revision] = [args[0]!, flags.counter("rev")];
  if (key === "") throw badArguments("the key must not be empty");
  if (revision < 0) throw badArguments("--rev must not be negative");
  const store = (await session.etcd()).bytes();
  const range = flags.bool("prefix") ? { prefix: key } : { from: key, to: `${key}\0` };
  const options = {
    serializable: flags.bool("stale"),
    pageSize: 100,
    ...(revision > 0 && { revision }),
  };
  const printer = new Printer(session);
  let [found, failed] = [0, 0];
  for await (const entry of store.scan(range, options)) {
    found++;
    if (!printer.print(entry.key, entry.value, entry.revision)) failed++;
  }
  if (found === 0) {
    const problem = flags.bool("prefix")
      ? "no key has this prefix"
      : "the key does not exist; for a prefix, add --prefix";
    throw new CommandError(ExitCode.Error, problem);
  }
  return failed > 0 ? ExitCode.Error : ExitCode.Success;
});

export const decode = defineRun(async (session) => {
  const input = session.terminal.readInput();
  // `etcdctl get --print-value-only` appends a newline. A protobuf envelope ends with a zero byte.
  const value = input.at(-1) === NEWLINE ? input.subarray(0, -1) : input;
  return new Printer(session).print("stdin", value) ? ExitCode.Success : ExitCode.Error;
});
