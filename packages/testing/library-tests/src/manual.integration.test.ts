/** Runs the examples in the client library's documentation and checks their documented output. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import { format } from "node:util";
import { freePorts } from "@kvorum/base/testing";
import { startEtcd, type TestEtcd } from "@kvorum/test-server";
import { transformSync } from "esbuild";

const root = fileURLToPath(new URL("../../../..", import.meta.url));
const manual = readFileSync(join(root, "docs/develop/library.md"), "utf8");
const modules: Readonly<Record<string, string>> = {
  kvorum: import.meta.resolve("@kvorum/library"),
  "kvorum/testing": import.meta.resolve("@kvorum/test-server"),
  // Use the built bundle, because this package does not depend on the package that contains the
  // server command.
  "kvorum/server": pathToFileURL(join(root, "dist/server.cjs")).href,
};

let server: TestEtcd;
let directory: string;
/**
 * Maps the addresses in the examples to ports that this test owns. This is needed because members
 * connect to those addresses.
 */
const addresses = new Map<string, string>();
const neighbours = createServer((socket) => socket.destroy());

before(async () => {
  neighbours.listen(0, "127.0.0.1");
  await once(neighbours, "listening");
  const { port } = neighbours.address() as AddressInfo;
  for (const host of ["10.0.0.8", "10.0.0.9"]) addresses.set(`${host}:2380`, `127.0.0.1:${port}`);
  server = await startEtcd();
  directory = mkdtempSync(join(tmpdir(), "kvorum-manual-"));
});
after(async () => {
  await server.stop();
  neighbours.close();
  rmSync(directory, { recursive: true });
});

for (const [at, [, code]] of [...manual.matchAll(/```ts\n(.*?)```/gs)].entries()) {
  const heading =
    manual
      .slice(0, manual.indexOf(code!))
      .match(/^## .*$/gm)
      ?.at(-1) ?? "first";
  test(`the example in "${heading.replace("## ", "")}" (${at + 1}) prints its documented output`, async () => {
    await server.reset();
    // Ports that were chosen earlier could have been taken by a process that ignores reservations.
    for (const [offset, port] of (await freePorts(2)).entries())
      addresses.set(`localhost:${12379 + offset}`, `localhost:${port}`);
    const lines = code!.split("\n");
    const expected = lines.flatMap((line) => {
      const printed = /^(?:.*console\.log\(.*;|) ?\/\/ (.*)$/.exec(line.trim());
      return printed === null ? [] : [printed[1]!];
    });
    const hasClient = /\bconst etcd\b/.test(code!);
    const program = code!
      .replaceAll("localhost:2379", server.url)
      .replace(/[\w.]+:\d+/g, (address) => addresses.get(address) ?? address)
      .replaceAll('"data/', `"${directory}/`)
      .replace(
        /from "(kvorum[^"]*)"/g,
        (_, name: string) => `from ${JSON.stringify(modules[name])}`,
      );
    const source = `${hasClient ? "" : "import { Etcd as Client } from CLIENT;\n"}${program}`;
    const opened = hasClient ? "" : `const etcd = new Client(${JSON.stringify(server.url)});\n`;
    const imports = source.match(/^import .*$/gm) ?? [];
    const body = source.replace(/^import .*$/gm, "");
    const closed = hasClient ? "" : "\netcd.close();";
    const text = `${imports.join("\n")}\nexport async function run(console: any) {\n${opened}${body}${closed}\n}`;
    const file = join(directory, `example-${at}.mjs`);
    const { code: compiled } = transformSync(
      text.replace("CLIENT", JSON.stringify(modules["kvorum"])),
      { loader: "ts", target: "node26" },
    );
    writeFileSync(file, compiled);
    const { run } = (await import(pathToFileURL(file).href)) as {
      run: (console: { log: (...values: unknown[]) => void }) => Promise<void>;
    };
    const printed: string[] = [];
    await run({ log: (...values) => void printed.push(format(...values)) });
    assert.deepEqual(printed, expected);
  });
}
