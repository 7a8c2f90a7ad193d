/**
 * Runs v2 command lines with Kvorum's etcdctl and Debian's etcdctl 3.4, each against both servers.
 * Output and exit codes must match byte for byte.
 */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { test } from "node:test";
import { ScriptedTerminal } from "@kvorum/command-kit/testing";
import { kvorumServer, type MemberProcess, referenceServer } from "@kvorum/testkit";
import { startMember } from "../testing/recorded-member.ts";
import { runV2 } from "./run.ts";

/**
 * One command per line. Arguments are separated by spaces, and `_` in a value stands for a space.
 */
const LINES = `
set /a/b one
get /a/b
get a/b
get /a
get /none
set /a/b two
-o json set /a/b three
-o extended get /a/b
-o extended set /a/b four
-o json get /a/b
set /a one
set /a/b/c one
set / one
mk /m one
mk /m two
-o json mk /n one
mk --in-order /q one
mk --in-order /q two
-o json mk --in-order /q three
ls --sort /q
update /m two
update /none two
-o extended update /m three
update --ttl 1000 /m four
update /m five
-o json get /m
set --ttl 1000 /t one
get /t
set --swap-with-value one /t two
set --swap-with-value one /t three
-o json set --swap-with-value two /t three
set --swap-with-index 1 /t four
set --swap-with-value x --swap-with-index 1 /t four
set --swap-with-value x /none one
set /t five
rm --with-value one /t
rm --with-index 1 /t
rm --with-value five /t
rm /t
mkdir /d
mkdir /d
-o json mkdir /e
-o extended mkdir /f
setdir /d
setdir /g
setdir /m
ls /m
updatedir /d
updatedir --ttl 1000 /d
updatedir /d
updatedir /none
-o json updatedir /d
mkdir /d/x/y
mkdir /
ls --sort
ls --sort /
ls --sort -r
ls --sort --recursive /d
ls --sort -p /
ls --sort -r -p /
ls /none
ls /a/b
ls -p /a/b
ls --sort --quorum /a
ls -q --sort /a
-o json ls --sort -r /a
-o json ls /d
-o extended ls /d
set /d/_hidden one
ls --sort /d
get /d/_hidden
get --quorum /a/b
get -q /a/b
get --sort /a/b
rmdir /d
rmdir /a/b
rmdir /e
rmdir /none
rm /d
rm --dir /d
rm --dir /f
rm -r /d
rm --recursive /none
-o json rm -r /q
-o extended rm -r /g
rm /
rm -r /
set /v -5
set -- /v --ttl
get /v
set /html <a&b>
-o json get /html
-o json set /quote say_"x"
set /u größe
-o json get /u
-o simple get /u
--output=json get /u
--output json get /u
get
set
mk
update
rm
mkdir
setdir
updatedir
rmdir
watch
watch --after-index x /u
exec-watch
exec-watch /u
set --ttl x /u one
bogus
auth bogus
member bogus
user list extra
role list extra
role get root
role get none
role add
role add r1
role add r1
role list
role grant r1 --path /foo/* --read
role grant r1 --path /foo/* --read
role grant r1 --path /bar --readwrite
role grant r1 --path /bar
role grant r1 --path bar --read
role grant r1 --read
role get r1
role revoke r1 --path /bar --readwrite
role get r1
user add
user add u1:pw
user get u1
user get none
user grant u1 --roles r1
user grant u1 --roles r1
user grant u1
user get u1
user list
user revoke u1 --roles r1
user revoke u1 --roles r1
user remove u1
user remove u1
role remove r1
role remove r1
auth enable
auth disable
member list extra
member add
member add n foo
member remove
member remove 1234
member update zz http://127.0.0.1:9
`
  .trim()
  .split("\n")
  .map((line) => line.split(" ").map((word) => word.replaceAll("_", " ")));

interface Result {
  readonly exit: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

async function runOurs(endpoint: string, words: readonly string[]): Promise<Result> {
  const terminal = new ScriptedTerminal();
  const exit = await runV2(["--endpoints", `http://${endpoint}`, ...words], terminal);
  return { exit, stdout: terminal.stdout, stderr: terminal.stderr };
}

function runDebian(endpoint: string, words: readonly string[]): Promise<Result> {
  const child = spawn("etcdctl", ["--endpoints", `http://${endpoint}`, ...words], {
    env: { PATH: process.env["PATH"], ETCDCTL_API: "2" },
    stdio: ["ignore", "pipe", "pipe"],
  });
  const texts = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"] as const) {
    child[name].on("data", (chunk: Buffer) => {
      texts[name] += chunk.toString();
    });
  }
  return new Promise((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (exit) => resolve({ exit, ...texts }));
  });
}

/**
 * Normalizes a result: makes indexes relative to `base`, and removes help text and time-dependent
 * values.
 */
function comparable({ exit, stdout, stderr }: Result, base: number): string {
  const relative = (_all: string, before: string, index: string): string =>
    `${before}${index === "0" ? 0 : Number(index) - base}`;
  const text = [stdout.replace(/NAME:\n.*/s, ""), stderr]
    .join("\n--\n")
    .replace(
      /("(?:created|modified)Index":|(?:^|\n)(?:Created-|Modified-)?Index: )(\d+)/g,
      relative,
    )
    .replace(/( \[| != )(\d+)(?=\]\)? |\]\n|\]\))/g, relative)
    .replace(/()(0\d{19})/g, relative)
    .replace(/"expiration":"[^"]*"/g, "")
    .replace(/("ttl":|TTL: )(\d*?)\d{1,2}\b/g, "$1$2");
  return `exit ${exit}\n${text}`;
}

async function baseOf({ endpoint }: MemberProcess): Promise<number> {
  const read = async (): Promise<number> => {
    const response = await fetch(`http://${endpoint}/v2/keys/`);
    return Number(response.headers.get("x-etcd-index"));
  };
  // Startup is complete once the index stops changing.
  for (let before = -1; ;) {
    const index = await read();
    if (index === before) return index;
    before = index;
    await new Promise((resolve) => setTimeout(resolve, 500));
  }
}

const go = referenceServer();

test(`${LINES.length} v2 command lines produce the same results as Debian's etcdctl and etcd`, {
  skip: go === null ? "not on PATH: etcd" : false,
  timeout: 240_000,
}, async () => {
  const flags = ["--enable-v2"];
  const programs = [go!, go!, kvorumServer()!, kvorumServer()!];
  const members = await Promise.all(programs.map((program) => startMember(program, flags)));
  try {
    const bases = await Promise.all(members.map(baseOf));
    const tools = [runDebian, runOurs, runDebian, runOurs];
    for (const words of LINES) {
      const results = await Promise.all(
        tools.map(async (run, i) => comparable(await run(members[i]!.endpoint, words), bases[i]!)),
      );
      for (const [i, what] of [
        "our tool, their member",
        "their tool, our member",
        "ours",
      ].entries()) {
        assert.equal(results[i + 1], results[0], `${words.join(" ")}: ${what}`);
      }
    }
  } finally {
    await Promise.all(members.map((member) => member.dispose()));
  }
});
