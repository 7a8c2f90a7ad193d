/** The arguments for `spawn` that run a command which Node.js cannot start directly. */

import { readFileSync, statSync } from "node:fs";
import { win32 } from "node:path";
import { bytesToText, ValueError } from "@kvorum/base";

export type Command = readonly [string, ...string[]];
export type Variables = { readonly [name: string]: string | undefined };

export interface Invocation {
  readonly file: string;
  readonly args: readonly string[];
  readonly env: Variables;
  readonly windowsVerbatimArguments?: boolean;
}

/** `bytesToText` represents a byte that is not UTF-8 as a lone surrogate. */
const RAW_BYTE = /[\udc80-\udcff]/u;
const SHELL_NAME = /^[A-Za-z_]\w*$/;

/** @throws ValueError if the command cannot be passed unchanged */
export function invocationOf(command: Command, env: Variables): Invocation {
  if (process.platform === "win32") return windowsInvocation(command, env);
  return posixInvocation(command, withOriginalBytes(command, env));
}

/** Restores the inherited variables in which Node.js has replaced bytes with U+FFFD. */
function withOriginalBytes(command: Command, env: Variables): Variables {
  // The other variables, such as a watched value, were not decoded by Node.js.
  const decoded = Object.entries(env).filter(
    ([name, value]) => (process.env[name] ?? "") === (value ?? ""),
  );
  if (![...command, ...decoded.flat()].some((text) => text?.includes("\ufffd"))) return env;
  let inherited: string[];
  try {
    inherited = readFileSync("/proc/self/environ", "latin1").split("\0");
  } catch {
    throw new ValueError("an argument or environment variable is not valid UTF-8");
  }
  const restored = { ...env };
  for (const entry of inherited) {
    const [name, value] = splitVariable(bytesToText(Buffer.from(entry, "latin1")));
    const [lossyName, lossyValue] = splitVariable(Buffer.from(entry, "latin1").toString());
    if (name !== lossyName) delete restored[lossyName];
    if (name !== lossyName || env[name] === lossyValue) restored[name] = value;
  }
  return restored;
}

function splitVariable(entry: string): [string, string] {
  const [name = "", ...value] = entry.split("=");
  return [name, value.join("=")];
}

/**
 * Node.js passes only UTF-8 to a process. Other bytes are therefore escaped, and a shell decodes them
 * and replaces itself with the command. No argument or value becomes part of the shell's script.
 */
function posixInvocation(command: Command, env: Variables): Invocation {
  const variables = Object.entries(env).map(([name, value = ""]) => [name, value] as const);
  if (![...command, ...variables.flat()].some((text) => RAW_BYTE.test(text))) {
    return { file: command[0], args: command.slice(1), env };
  }
  // A shell may drop a variable whose name is not an identifier, so `env` sets those.
  const others = variables.filter(([name]) => !SHELL_NAME.test(name)).map((pair) => pair.join("="));
  if (others.length > 0 && command[0].includes("=")) {
    throw new ValueError("an argument or environment variable is not valid UTF-8");
  }
  const words = others.length === 0 ? command : ["/usr/bin/env", "--", ...others, ...command];
  const script: string[] = [];
  const decode = (target: string, source: string): string => {
    // The x protects trailing newlines.
    script.push(`${target}=$(printf %bx "\${${source}}"); ${target}=\${${target}%x}`);
    return target;
  };
  const shellVariables = variables.filter(([name]) => SHELL_NAME.test(name));
  for (const [name, value] of shellVariables) if (RAW_BYTE.test(value)) decode(name, name);
  const references = words.map((word, i) =>
    RAW_BYTE.test(word) ? decode(`kvorum_argument_${i}`, `${i + 1}`) : `${i + 1}`,
  );
  script.push(`exec ${references.map((name) => `"\${${name}}"`).join(" ")}`);
  return {
    file: "/bin/sh",
    args: ["-c", script.join("\n"), "sh", ...words.map(escapeBytes)],
    env: Object.fromEntries(shellVariables.map(([name, value]) => [name, escapeBytes(value)])),
  };
}

/** Escapes a string for `printf %b`, if it has bytes that are not UTF-8. */
function escapeBytes(text: string): string {
  if (!RAW_BYTE.test(text)) return text;
  return text.replace(
    /[\\\udc80-\udcff]/gu,
    (one) => `\\0${(one.charCodeAt(0) & 0xff).toString(8)}`,
  );
}

/**
 * Runs a batch file, such as `npm.cmd`, with cmd.exe. Node.js starts only executables.
 * @throws ValueError
 */
export function windowsInvocation(command: Command, env: Variables, exists = isFile): Invocation {
  const variable = (name: string): string | undefined =>
    Object.entries(env).find(([key]) => key.toUpperCase() === name)?.[1];
  const [file, ...args] = command;
  // As in Go, a name without a directory is not looked up in the current directory.
  const directories = /[\\/:]/.test(file)
    ? ["."]
    : (variable("PATH") ?? "").replaceAll('"', "").split(";").filter(Boolean);
  const extensions = /\.(com|exe|bat|cmd)$/i.test(file) ? [""] : [".com", ".exe", ".bat", ".cmd"];
  const path = directories
    .flatMap((directory) => extensions.map((end) => win32.resolve(directory, file + end)))
    .find((candidate) => exists(candidate));
  if (path === undefined || !/\.(bat|cmd)$/i.test(path)) return { file, args, env };
  if (args.some((argument) => /[\r\n]/.test(argument))) {
    throw new ValueError("an argument of a batch file cannot contain a line break");
  }
  const line = [path, ...args].map(quoteForCmd).join(" ");
  return {
    file: win32.join(variable("SYSTEMROOT") ?? "C:\\Windows", "System32", "cmd.exe"),
    args: ["/d", "/e:on", "/v:off", "/s", "/c", `"${line}"`],
    env,
    windowsVerbatimArguments: true,
  };
}

function quoteForCmd(argument: string): string {
  if (/^[\w#$*+\-./:?@\\]+$/.test(argument)) return argument;
  const escaped = argument
    .replace(/(\\+)("|$)/g, "$1$1$2")
    .replaceAll('"', '""')
    // cmd.exe expands %NAME% even in quotes. An empty substring of %cd% breaks up that syntax.
    .replaceAll("%", "%%cd:~,%");
  return `"${escaped}"`;
}

function isFile(path: string): boolean {
  try {
    return statSync(path).isFile();
  } catch {
    return false; // PATH may name a directory that is missing or unreadable.
  }
}
