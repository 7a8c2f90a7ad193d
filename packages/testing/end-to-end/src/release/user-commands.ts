import { execFileSync } from "node:child_process";

/**
 * Runs a command as a user would, without the environment variables inherited from the npm process
 * that runs the tests.
 */
export function run(
  program: string,
  args: readonly string[],
  folder: string,
  environment: Readonly<Record<string, string>> = {},
): string {
  const own = Object.entries(process.env).filter(([name]) => !/^(npm_|NODE_)/.test(name));
  return execFileSync(program, args, {
    cwd: folder,
    env: { ...Object.fromEntries(own), ...environment },
    encoding: "utf8",
    stdio: ["ignore", "pipe", "pipe"],
  });
}

const ca = process.env["KVORUM_REGISTRY_CA_CERTS"] ?? process.env["NODE_EXTRA_CA_CERTS"];

/**
 * The environment of a command that uses the registry, which may need the host's extra CA
 * certificates. Other commands start faster without them (scripts/setup.mjs).
 */
export const REGISTRY_ACCESS = ca === undefined ? {} : { NODE_EXTRA_CA_CERTS: ca };

export function npmInstall(folder: string, ...args: readonly string[]): void {
  const options = ["--prefer-offline", "--no-audit", "--no-fund"];
  run("npm", ["install", ...options, ...args], folder, REGISTRY_ACCESS);
}
