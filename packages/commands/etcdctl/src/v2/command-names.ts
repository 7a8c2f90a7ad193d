/**
 * Detects v2 command lines. This is a separate, small module because it is loaded on every startup.
 */

/** Commands that exist only in the v2 tool and therefore do not need ETCDCTL_API=2. */
const ownNames: ReadonlySet<string> = new Set([
  "set",
  "setdir",
  "mk",
  "mkdir",
  "update",
  "updatedir",
  "rm",
  "rmdir",
  "ls",
  "exec-watch",
  "cluster-health",
  "backup",
  "import",
]);

/** Global options that take the next argument as their value. */
const valueOptions: ReadonlySet<string> = new Set([
  "output",
  "o",
  "endpoints",
  "endpoint",
  "peers",
  "C",
  "discovery-srv",
  "D",
  "cert-file",
  "key-file",
  "ca-file",
  "username",
  "u",
  "timeout",
  "total-timeout",
  "cert",
  "key",
  "cacert",
  "user",
  "password",
  "write-out",
  "w",
  "dial-timeout",
  "command-timeout",
]);

export function hasV2Command(words: readonly string[]): boolean {
  for (let i = 0; i < words.length; i++) {
    const option = /^--?([A-Za-z][A-Za-z-]*)(=.*)?$/s.exec(words[i]!);
    if (option === null) return ownNames.has(words[i]!);
    if (option[2] === undefined && valueOptions.has(option[1]!)) i++;
  }
  return false;
}
