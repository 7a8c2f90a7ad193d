/** All commands and options of the v2 etcdctl. */

import type { Run, V2Command } from "./command.ts";
import type { OptionSpec } from "./options.ts";

export const globalOptions: readonly OptionSpec[] = [
  { name: "debug", kind: "flag", help: "print requests as curl commands" },
  {
    name: "no-sync",
    kind: "flag",
    help: "use only the given endpoints; do not sync the member list",
  },
  {
    name: "output",
    aliases: ["o"],
    kind: "text",
    initial: "simple",
    help: "output format: simple, extended, json",
  },
  {
    name: "discovery-srv",
    aliases: ["D"],
    kind: "text",
    help: "domain to query for SRV records of the cluster",
  },
  {
    name: "insecure-discovery",
    kind: "flag",
    help: "accept endpoints without TLS from SRV records",
  },
  { name: "endpoints", kind: "text", help: "comma-separated client URLs of members" },
  { name: "endpoint", kind: "text", help: "legacy alias for --endpoints" },
  { name: "peers", aliases: ["C"], kind: "text", help: "legacy alias for --endpoints" },
  { name: "cert-file", kind: "text", help: "TLS client certificate file" },
  { name: "key-file", kind: "text", help: "TLS client key file" },
  {
    name: "ca-file",
    kind: "text",
    help: "CA bundle for verifying server certificates",
  },
  {
    name: "username",
    aliases: ["u"],
    kind: "text",
    help: "name[:password]; prompts if the password is omitted",
  },
  {
    name: "timeout",
    kind: "duration",
    initial: "2s",
    help: "timeout for receiving response headers",
  },
  { name: "total-timeout", kind: "duration", initial: "5s", help: "timeout for the whole command" },
];

const ttl: OptionSpec = {
  name: "ttl",
  kind: "number",
  initial: "0",
  help: "TTL in seconds; 0 means no expiry",
};
const sort: OptionSpec = { name: "sort", kind: "flag", help: "sort by key" };
const quorum: OptionSpec = {
  name: "quorum",
  aliases: ["q"],
  kind: "flag",
  help: "use a quorum read",
};
/** The name of --quorum in releases before 2.0. */
const consistent: OptionSpec = {
  name: "consistent",
  kind: "flag",
  help: "legacy alias for --quorum",
};
const recursive: OptionSpec = {
  name: "recursive",
  aliases: ["r"],
  kind: "flag",
  help: "include all keys under the given key",
};
const afterIndex: OptionSpec = {
  name: "after-index",
  kind: "number",
  initial: "0",
  help: "watch for changes after this index",
};
const forever: OptionSpec = {
  name: "forever",
  aliases: ["f"],
  kind: "flag",
  help: "keep running until interrupted",
};

type Loaded<M> = { readonly [N in keyof M]: M[N] extends Run ? N : never }[keyof M];

const keys = (name: Loaded<typeof import("./key-commands.ts")>) => async () =>
  (await import("./key-commands.ts"))[name];
const watches = (name: Loaded<typeof import("./watch-commands.ts")>) => async () =>
  (await import("./watch-commands.ts"))[name];
const members = (name: Loaded<typeof import("./member-commands.ts")>) => async () =>
  (await import("./member-commands.ts"))[name];
const accounts = (name: Loaded<typeof import("./account-commands.ts")>) => async () =>
  (await import("./account-commands.ts"))[name];

const permissionOptions: readonly OptionSpec[] = [
  { name: "path", kind: "text", help: "key, or key prefix followed by *" },
  { name: "read", kind: "flag", help: "read permission" },
  { name: "write", kind: "flag", help: "write permission" },
  { name: "readwrite", aliases: ["rw"], kind: "flag", help: "read and write permission" },
];
const rolesOption: readonly OptionSpec[] = [
  { name: "roles", kind: "texts", help: "role name; can be repeated" },
];

export const commands: readonly V2Command[] = [
  {
    name: "set",
    usage: "<key> [value]",
    help: "set the value of a key",
    options: [
      ttl,
      { name: "swap-with-value", kind: "text", help: "only if the current value matches" },
      {
        name: "swap-with-index",
        kind: "number",
        initial: "0",
        help: "only if the current index matches",
      },
    ],
    load: keys("set"),
  },
  {
    name: "get",
    usage: "<key>",
    help: "print the value of a key",
    options: [sort, quorum, consistent],
    load: keys("get"),
  },
  {
    name: "mk",
    usage: "<key> [value]",
    help: "create a key if it does not exist",
    options: [
      { name: "in-order", kind: "flag", help: "create an in-order key under the directory" },
      ttl,
    ],
    load: keys("mk"),
  },
  {
    name: "update",
    usage: "<key> [value]",
    help: "update an existing key",
    options: [ttl],
    load: keys("update"),
  },
  {
    name: "rm",
    usage: "<key>",
    help: "remove a key or a directory",
    options: [
      { name: "dir", kind: "flag", help: "also remove an empty directory" },
      recursive,
      { name: "with-value", kind: "text", help: "only if the current value matches" },
      {
        name: "with-index",
        kind: "number",
        initial: "0",
        help: "only if the current index matches",
      },
    ],
    load: keys("rm"),
  },
  {
    name: "ls",
    usage: "[key]",
    help: "list a directory",
    options: [
      sort,
      recursive,
      { name: "p", kind: "flag", help: "append a slash to directory names" },
      quorum,
    ],
    load: keys("ls"),
  },
  {
    name: "mkdir",
    usage: "<key>",
    help: "create a directory if it does not exist",
    options: [ttl],
    load: keys("mkdir"),
  },
  {
    name: "setdir",
    usage: "<key>",
    help: "create a directory, or replace a key with one",
    options: [ttl],
    load: keys("setdir"),
  },
  {
    name: "updatedir",
    usage: "<key>",
    help: "update the TTL of a directory",
    options: [ttl],
    load: keys("updatedir"),
  },
  {
    name: "rmdir",
    usage: "<key>",
    help: "remove a key or an empty directory",
    load: keys("rmdir"),
  },
  {
    name: "watch",
    usage: "<key>",
    help: "print the next change of a key",
    options: [forever, afterIndex, recursive],
    load: watches("watch"),
  },
  {
    name: "exec-watch",
    usage: "<key> [--] <command> [args...]",
    help: "run a command for each change",
    options: [afterIndex, recursive],
    hasInnerCommand: true,
    load: watches("execWatch"),
  },
  {
    name: "cluster-health",
    help: "check the health of all members",
    options: [forever],
    load: members("clusterHealth"),
  },
  {
    name: "backup",
    help: "back up a member's data directory for use in a new cluster",
    options: [
      { name: "data-dir", kind: "text", help: "data directory of the member" },
      { name: "wal-dir", kind: "text", help: "WAL directory of the member, if separate" },
      { name: "backup-dir", kind: "text", help: "data directory of the backup" },
      { name: "backup-wal-dir", kind: "text", help: "WAL directory of the backup, if separate" },
      { name: "with-v3", kind: "flag", help: "include v3 keys" },
    ],
    load: async () => (await import("./backup-command.ts")).backup,
  },
  {
    name: "import",
    help: "import the keys of an etcd 0.4 snapshot into the cluster",
    options: [
      { name: "snap", kind: "text", help: "path to the snapshot file" },
      {
        name: "hidden",
        kind: "texts",
        help: "hidden key to include; can be repeated",
      },
      { name: "c", kind: "number", initial: "10", help: "number of concurrent clients" },
    ],
    load: async () => (await import("./import-command.ts")).importSnapshot,
  },
  {
    name: "member",
    help: "list, add, update and remove members",
    subcommands: [
      { name: "list", help: "list the members", load: members("list") },
      { name: "add", usage: "<name> <peerURL>", help: "add a member", load: members("add") },
      { name: "remove", usage: "<id>", help: "remove a member", load: members("remove") },
      {
        name: "update",
        usage: "<id> <peerURLs>",
        help: "update the peer URLs of a member",
        load: members("update"),
      },
    ],
  },
  {
    name: "user",
    help: "manage v2 users",
    subcommands: [
      {
        name: "add",
        usage: "<name | name:password>",
        help: "add a user",
        load: accounts("userAdd"),
      },
      { name: "get", usage: "<name>", help: "print a user's roles", load: accounts("userGet") },
      { name: "list", help: "list the users", load: accounts("userList") },
      { name: "remove", usage: "<name>", help: "remove a user", load: accounts("userRemove") },
      {
        name: "grant",
        usage: "<name>",
        help: "grant roles to a user",
        options: rolesOption,
        load: accounts("userGrant"),
      },
      {
        name: "revoke",
        usage: "<name>",
        help: "revoke roles from a user",
        options: rolesOption,
        load: accounts("userRevoke"),
      },
      {
        name: "passwd",
        usage: "<name>",
        help: "change a password",
        load: accounts("userPassword"),
      },
    ],
  },
  {
    name: "role",
    help: "manage v2 roles",
    subcommands: [
      { name: "add", usage: "<role>", help: "add a role", load: accounts("roleAdd") },
      {
        name: "get",
        usage: "<role>",
        help: "print a role's permissions",
        load: accounts("roleGet"),
      },
      { name: "list", help: "list the roles", load: accounts("roleList") },
      { name: "remove", usage: "<role>", help: "remove a role", load: accounts("roleRemove") },
      {
        name: "grant",
        usage: "<role>",
        help: "grant a permission to a role",
        options: permissionOptions,
        load: accounts("roleGrant"),
      },
      {
        name: "revoke",
        usage: "<role>",
        help: "revoke a permission from a role",
        options: permissionOptions,
        load: accounts("roleRevoke"),
      },
    ],
  },
  {
    name: "auth",
    help: "manage v2 authentication",
    subcommands: [
      { name: "enable", help: "enable authentication", load: accounts("authEnable") },
      { name: "disable", help: "disable authentication", load: accounts("authDisable") },
    ],
  },
];
