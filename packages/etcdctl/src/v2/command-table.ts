/** All commands and options of the tool for the v2 API. */

import type { Run, V2Command } from "./command.ts";
import type { OptionSpec } from "./options.ts";

export const globalOptions: readonly OptionSpec[] = [
  { name: "debug", kind: "flag", help: "print requests as curl commands" },
  { name: "no-sync", kind: "flag", help: "stay with the given endpoints" },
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
    help: "domain whose SRV records name the cluster",
  },
  {
    name: "insecure-discovery",
    kind: "flag",
    help: "accept endpoints without TLS from SRV records",
  },
  { name: "endpoints", kind: "text", help: "client URLs of members, comma separated" },
  { name: "endpoint", kind: "text", help: "older name of --endpoints" },
  { name: "peers", aliases: ["C"], kind: "text", help: "older name of --endpoints" },
  { name: "cert-file", kind: "text", help: "certificate of this client" },
  { name: "key-file", kind: "text", help: "its key" },
  {
    name: "ca-file",
    kind: "text",
    help: "authorities that members' certificates are checked with",
  },
  {
    name: "username",
    aliases: ["u"],
    kind: "text",
    help: "name[:password]; asks for a missing password",
  },
  {
    name: "timeout",
    kind: "duration",
    initial: "2s",
    help: "longest wait for the head of an answer",
  },
  { name: "total-timeout", kind: "duration", initial: "5s", help: "longest time for the command" },
];

const ttl: OptionSpec = {
  name: "ttl",
  kind: "number",
  initial: "0",
  help: "seconds to live; 0: for ever",
};
const sort: OptionSpec = { name: "sort", kind: "flag", help: "sort by key" };
const quorum: OptionSpec = {
  name: "quorum",
  aliases: ["q"],
  kind: "flag",
  help: "read what a majority has",
};
/** Of releases before 2.0, where it meant what --quorum does. */
const consistent: OptionSpec = { name: "consistent", kind: "flag", help: "older name of --quorum" };
const recursive: OptionSpec = {
  name: "recursive",
  aliases: ["r"],
  kind: "flag",
  help: "everything below the key too",
};
const afterIndex: OptionSpec = {
  name: "after-index",
  kind: "number",
  initial: "0",
  help: "start behind this index",
};
const forever: OptionSpec = {
  name: "forever",
  aliases: ["f"],
  kind: "flag",
  help: "go on until interrupted",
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
  { name: "path", kind: "text", help: "key, or the beginning of keys with a star behind it" },
  { name: "read", kind: "flag", help: "read permission" },
  { name: "write", kind: "flag", help: "write permission" },
  { name: "readwrite", aliases: ["rw"], kind: "flag", help: "both" },
];
const rolesOption: readonly OptionSpec[] = [
  { name: "roles", kind: "texts", help: "a role; may be given several times" },
];

export const commands: readonly V2Command[] = [
  {
    name: "set",
    usage: "key [value]",
    help: "set the value of a key",
    options: [
      ttl,
      { name: "swap-with-value", kind: "text", help: "only if this is the value now" },
      {
        name: "swap-with-index",
        kind: "number",
        initial: "0",
        help: "only if this is the index now",
      },
    ],
    load: keys("set"),
  },
  {
    name: "get",
    usage: "key",
    help: "print the value of a key",
    options: [sort, quorum, consistent],
    load: keys("get"),
  },
  {
    name: "mk",
    usage: "key [value]",
    help: "make a key that is not there",
    options: [{ name: "in-order", kind: "flag", help: "make a child named by its index" }, ttl],
    load: keys("mk"),
  },
  {
    name: "update",
    usage: "key [value]",
    help: "change a key that is there",
    options: [ttl],
    load: keys("update"),
  },
  {
    name: "rm",
    usage: "key",
    help: "remove a key or a directory",
    options: [
      { name: "dir", kind: "flag", help: "an empty directory too" },
      recursive,
      { name: "with-value", kind: "text", help: "only if this is the value now" },
      { name: "with-index", kind: "number", initial: "0", help: "only if this is the index now" },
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
      { name: "p", kind: "flag", help: "put a slash behind directories" },
      quorum,
    ],
    load: keys("ls"),
  },
  {
    name: "mkdir",
    usage: "key",
    help: "make a directory that is not there",
    options: [ttl],
    load: keys("mkdir"),
  },
  {
    name: "setdir",
    usage: "key",
    help: "make a directory, or one of a key",
    options: [ttl],
    load: keys("setdir"),
  },
  {
    name: "updatedir",
    usage: "key",
    help: "change the time to live of a directory",
    options: [ttl],
    load: keys("updatedir"),
  },
  {
    name: "rmdir",
    usage: "key",
    help: "remove a key or an empty directory",
    load: keys("rmdir"),
  },
  {
    name: "watch",
    usage: "key",
    help: "print the next change of a key",
    options: [forever, afterIndex, recursive],
    load: watches("watch"),
  },
  {
    name: "exec-watch",
    usage: "key [--] command [args]",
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
    help: "copy a member's data for a cluster of its own",
    options: [
      { name: "data-dir", kind: "text", help: "data directory of the member" },
      { name: "wal-dir", kind: "text", help: "its log, where that is apart" },
      { name: "backup-dir", kind: "text", help: "where the copy goes" },
      { name: "backup-wal-dir", kind: "text", help: "where its log goes, if apart" },
      { name: "with-v3", kind: "flag", help: "keys of the v3 API too" },
    ],
    load: async () => (await import("./backup-command.ts")).backup,
  },
  {
    name: "import",
    help: "copy the keys of an etcd 0.4 snapshot into the cluster",
    options: [
      { name: "snap", kind: "text", help: "the snapshot's file" },
      {
        name: "hidden",
        kind: "texts",
        help: "a hidden key to copy too; may be given several times",
      },
      { name: "c", kind: "number", initial: "10", help: "how many clients copy at a time" },
    ],
    load: async () => (await import("./import-command.ts")).importSnapshot,
  },
  {
    name: "member",
    help: "list, add, change and remove members",
    subcommands: [
      { name: "list", help: "list the members", load: members("list") },
      { name: "add", usage: "name peerURL", help: "add a member", load: members("add") },
      { name: "remove", usage: "id", help: "remove a member", load: members("remove") },
      {
        name: "update",
        usage: "id peerURLs",
        help: "change its peer URLs",
        load: members("update"),
      },
    ],
  },
  {
    name: "user",
    help: "users of the v2 API",
    subcommands: [
      { name: "add", usage: "name[:password]", help: "add a user", load: accounts("userAdd") },
      { name: "get", usage: "name", help: "print a user's roles", load: accounts("userGet") },
      { name: "list", help: "list the users", load: accounts("userList") },
      { name: "remove", usage: "name", help: "remove a user", load: accounts("userRemove") },
      {
        name: "grant",
        usage: "name",
        help: "give roles to a user",
        options: rolesOption,
        load: accounts("userGrant"),
      },
      {
        name: "revoke",
        usage: "name",
        help: "take roles from a user",
        options: rolesOption,
        load: accounts("userRevoke"),
      },
      { name: "passwd", usage: "name", help: "change a password", load: accounts("userPassword") },
    ],
  },
  {
    name: "role",
    help: "roles of the v2 API",
    subcommands: [
      { name: "add", usage: "role", help: "add a role", load: accounts("roleAdd") },
      { name: "get", usage: "role", help: "print a role's permissions", load: accounts("roleGet") },
      { name: "list", help: "list the roles", load: accounts("roleList") },
      { name: "remove", usage: "role", help: "remove a role", load: accounts("roleRemove") },
      {
        name: "grant",
        usage: "role",
        help: "give a permission to a role",
        options: permissionOptions,
        load: accounts("roleGrant"),
      },
      {
        name: "revoke",
        usage: "role",
        help: "take a permission from a role",
        options: permissionOptions,
        load: accounts("roleRevoke"),
      },
    ],
  },
  {
    name: "auth",
    help: "switch authentication of the v2 API",
    subcommands: [
      { name: "enable", help: "switch it on", load: accounts("authEnable") },
      { name: "disable", help: "switch it off", load: accounts("authDisable") },
    ],
  },
];
