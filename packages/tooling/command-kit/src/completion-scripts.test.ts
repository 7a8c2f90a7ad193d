import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { completionScripts } from "./completion-scripts.ts";

const hasBash = spawnSync("bash", ["--version"]).status === 0;

/**
 * Runs bash completion with `etcdctl __complete` stubbed to print `response`. Returns the arguments
 * that the stub received, followed by the completions.
 */
function offered(words: readonly string[], line: string, response: string): string[] {
  const script = `${completionScripts.get("bash")!}
etcdctl() { printf '<%s>' "\${@:2}" >&3; printf '%s' "$RESPONSE"; }
compopt() { echo "compopt $*"; }
COMP_WORDS=("$@")
COMP_CWORD=$(($# - 1))
exec 3>&1
__etcdctl_complete
printf '\n%s' "\${COMPREPLY[@]}"`;
  const env = { ...process.env, RESPONSE: response, COMP_LINE: line };
  const { stdout } = spawnSync("bash", ["-c", script, "bash", ...words], { encoding: "utf8", env });
  return stdout.trim().split("\n");
}

const skip = hasBash ? false : "not on PATH: bash";

test("bash offers the candidates and falls back to file names", { skip }, () => {
  const words = ["etcdctl", "snapshot", ""];
  assert.deepEqual(offered(words, "etcdctl snapshot ", "save\tsaves\nstatus\ttells\n:4\n"), [
    "<snapshot><>",
    "save",
    "status",
  ]);
  assert.deepEqual(offered(words, "etcdctl snapshot ", ":0\n"), ["<snapshot><>compopt -o default"]);
});

test("bash completes after arguments that it splits at = and :", { skip }, () => {
  const endpoint = ["--endpoints", "=", "127.0.0.1", ":", "2379"];
  assert.deepEqual(
    offered(
      ["etcdctl", ...endpoint, "get", "a", "=", "b", "--pre"],
      "etcdctl  --endpoints=127.0.0.1:2379 get a = b --pre",
      "--prefix\tall\n:4\n",
    ),
    ["<--endpoints=127.0.0.1:2379><get><a><=><b><--pre>", "--prefix"],
  );
  assert.deepEqual(
    offered(["etcdctl", "--write-out", "="], "etcdctl --write-out=", "json\ntable\n:4\n"),
    ["<--write-out=>", "json", "table"],
  );
});
