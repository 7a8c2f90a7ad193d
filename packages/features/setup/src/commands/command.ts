import { bool, type Command, list, text, uint } from "@kvorum/command-kit";
import type { Extension } from "@kvorum/server/extension";
import { LEAF_DAYS } from "../x509/validity.ts";

const days = uint("days", "how long the new certificates are valid", BigInt(LEAF_DAYS));
const perMember = list(
  "per-member",
  "the flags that differ between members on purpose, and are not carried over",
);

/** @param loadExtensions - returns the features of a member, whose flags `--set` accepts */
export const initCommand = (loadExtensions: () => Promise<readonly Extension[]>): Command => ({
  name: "init",
  positionals: "[<name>=<address>]...",
  summary: "Writes the certificates and configuration of a secure cluster",
  notes:
    "An address is an IP address or a DNS name. If --out already has a cluster, the new members join it. --set and --unset also change its existing members, and need no arguments.",
  flags: [
    text("out", "the directory to write", "cluster"),
    bool("local", "run all members in place on this host; the arguments are only names"),
    list("san", "more names or addresses that clients use, such as a load balancer's"),
    list(
      "listen",
      "the IP address to listen on if it is not the member's, as behind NAT: IP for all, or NAME=IP",
    ),
    text("backup-url", "back up continuously to file:///DIRECTORY or s3://BUCKET/PREFIX"),
    {
      ...list(
        "set",
        "a setting of all members, as FLAG=VALUE with a flag of etcd; may be repeated",
      ),
      isVerbatim: true,
    },
    list("unset", "the flags to remove from the settings of all members"),
    perMember,
    bool("kubernetes", "leave compaction to kube-apiserver, and issue its certificate"),
    text("replace", "the name of a dead member that the new member replaces"),
    list("remove", "the names of members to remove from --out; takes no arguments"),
    uint(
      "port",
      "the client port, which the peer and metrics ports follow; 0 means 2379, or 12379 with --local",
    ),
    days,
  ],
  load: async () => (await import("./init.ts")).defineInit(await loadExtensions()),
});

const dir = text("dir", "the directory that kvorum init wrote", "cluster");

/**
 * Returns the subcommands `add` and `replace` of `kvorum member`.
 * @param loadExtensions - returns the features of a member, which validate its settings
 */
export function newMemberCommands(loadExtensions: () => Promise<readonly Extension[]>): Command[] {
  const flags = [
    bool("apply", "carry out the plan instead of only printing it"),
    dir,
    list("listen", "the IP address to listen on if it is not the member's, as behind NAT"),
    perMember,
    days,
  ];
  const load = (mode: "add" | "replace") => async () =>
    (await import("./new-member.ts")).defineNewMember(mode, await loadExtensions());
  const notes =
    "It needs the root role. Then start the new member, which joins as a learner and promotes itself. In a --local cluster, pass only the name. A rerun finishes an interrupted run.";
  return [
    {
      name: "add",
      positionals: "<name=address>",
      summary: "Writes the folder of a new member, and lets that member join",
      notes,
      flags,
      load: load("add"),
    },
    {
      name: "replace",
      positionals: "<name | name=address>",
      summary: "Removes a dead member, revokes its keys, and writes the folder of its successor",
      notes,
      flags,
      load: load("replace"),
    },
  ];
}

const caFlags = [
  dir,
  text("ca-cert", "the certificate of another CA, instead of --dir"),
  text("ca-key", "the key of --ca-cert"),
  text("ca-password-file", "a file with the password of an encrypted --ca-key"),
];

export const certCommand: Command = {
  name: "cert",
  summary: "Issues, lists, renews, revokes and checks TLS certificates",
  subcommands: [
    {
      name: "issue",
      positionals: "<name>",
      summary: "Issues a certificate, and prints the commands that create its user and role",
      flags: [
        ...caFlags,
        text("out", "the folder to write, instead of DIR/clients/NAME, or ./NAME with --ca-cert"),
        text("prefix", "the keys that the role may read and write, instead of NAME/"),
        text("common-name", "the user that the certificate authenticates, instead of NAME"),
        bool("no-common-name", "authenticate no user, for a client that logs in with a password"),
        bool("pkcs12", "also write a PKCS #12 file, for a browser or Java"),
        list("san", "issue a server's certificate for these names or addresses, with no user"),
        bool("peer", "sign with the peer CA of --dir; requires --san"),
        bool(
          "new-key",
          "issue a second key for a name that has a valid one; for a member, replace the keys in its folder",
        ),
        days,
      ],
      load: async () => (await import("./issue.ts")).run,
    },
    {
      name: "list",
      summary: "Lists the names, expiry dates and states of the certificates in --dir",
      flags: [dir],
      load: async () => (await import("./list.ts")).run,
    },
    {
      name: "revoke",
      positionals: "<name | certificate file | folder>...",
      summary: "Makes every member reject a key, and close its connections",
      notes:
        "It connects to the cluster, and needs the root role. If a member is down or cannot enforce the revocation, it is stored anyway, and the exit code is 1.",
      flags: [dir],
      load: async () => (await import("./revoke.ts")).run,
    },
    {
      name: "renew",
      positionals: "[certificate file | folder]...",
      summary: "Renews certificates in place, with the same keys, and adds names to them",
      notes:
        "Without files, it renews the members and clients in --dir. It skips revoked keys. A CA that has expired, or is among the files, is signed again into a new file.",
      flags: [
        ...caFlags,
        list(
          "san",
          "names or addresses to add; without files, to every member's server certificate",
        ),
        text("adopt", "a member whose folder receives the files, which were installed on its host"),
        uint("days", "how long they are valid; 0 means as long as before, and at least a year"),
      ],
      load: async () => (await import("./renew.ts")).run,
    },
    {
      name: "check",
      positionals: "<file | folder | -- etcd flags...>",
      summary: "Explains what is wrong with a member's certificates, without starting it",
      notes:
        "It reads a configuration file, a file of ETCD_* variables, a static pod manifest, or a member's folder that is not installed yet. The exit code is 1 for warnings and 2 for errors.",
      load: async () => (await import("./check.ts")).run,
    },
  ],
};

export const upCommand: Command = {
  name: "up",
  positionals: "[directory]",
  summary: "Runs the members of a directory from 'kvorum init --local' in the foreground",
  notes:
    "The default directory is cluster. Each member logs to etcd.log in its folder. A signal stops them all.",
  load: async () => (await import("./up.ts")).run,
};
