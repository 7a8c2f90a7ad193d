/** The command-line interface of the test server. */

import { parseArgs } from "node:util";
import { startEtcd } from "./test-etcd.ts";

const USAGE = `Usage: kvorum test-server [--port N] [--members N] [--json] [--with-stdin]

Runs an in-memory cluster until SIGINT or SIGTERM.

  --port N       client port of the first member; others use the next ports (default: free ports)
  --members N    number of members (default 1)
  --json         when ready, print one line such as {"endpoints":["http://127.0.0.1:40001"]}
  --with-stdin   also exit when standard input closes, such as when the parent process exits
`;

export interface TestServerEnvironment {
  write(text: string): void;
  writeError(text: string): void;
  /** Resolves when shutdown is requested. */
  readonly ended: Promise<void>;
  stdinClosed(): Promise<void>;
}

/** Runs the test server and resolves with the exit code. */
export async function runTestServer(
  args: readonly string[],
  environment: TestServerEnvironment,
): Promise<number> {
  let options: { port: number; members: number; json: boolean; withStdin: boolean };
  try {
    const { values } = parseArgs({
      args: [...args],
      options: {
        port: { type: "string", default: "0" },
        members: { type: "string", default: "1" },
        json: { type: "boolean", default: false },
        "with-stdin": { type: "boolean", default: false },
        help: { type: "boolean", short: "h", default: false },
      },
    });
    if (values.help) {
      environment.write(USAGE);
      return 0;
    }
    options = {
      port: wholeNumber("port", values.port),
      members: wholeNumber("members", values.members),
      json: values.json,
      withStdin: values["with-stdin"],
    };
  } catch (error) {
    environment.writeError(`kvorum test-server: ${(error as Error).message}\n\n${USAGE}`);
    return 2;
  }
  const { port, members } = options;
  try {
    const server = await startEtcd({ port, members });
    const { endpoints } = server;
    const text = options.json ? JSON.stringify({ endpoints }) : `ready: ${endpoints.join(",")}`;
    environment.write(`${text}\n`);
    const ends = [environment.ended];
    if (options.withStdin) ends.push(environment.stdinClosed());
    await Promise.race(ends);
    await server.stop();
    return 0;
  } catch (error) {
    environment.writeError(`kvorum test-server: ${(error as Error).message}\n`);
    return 1;
  }
}

function wholeNumber(name: string, text: string): number {
  if (/^\d{1,5}$/.test(text)) return Number(text);
  throw new Error(`--${name} must be a non-negative integer, got ${JSON.stringify(text)}`);
}
