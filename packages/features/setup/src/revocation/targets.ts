/** Converts the arguments of `kvorum cert revoke` to keys. */

import { existsSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { quoteText, shellWord } from "@kvorum/base";
import { badArguments, invalidInput } from "@kvorum/command-kit";
import { keyIdOf } from "@kvorum/feature-kit/command";
import { namesOf } from "../check/report.ts";
import { ClusterDirectory, certificateFilesIn } from "../cluster/cluster-directory.ts";
import { holderOf, type KnownKey } from "../cluster/key-register.ts";
import { isName } from "../cluster/names.ts";
import { expecting, readCertificates } from "../files/pem-files.ts";
import { isCa } from "../x509/ca.ts";

/** @param known - null without a cluster's directory */
export function targetsOf(args: readonly string[], known: readonly KnownKey[] | null): KnownKey[] {
  const keys = args.flatMap((argument) => {
    const named = known?.filter(({ name }) => name === argument) ?? [];
    if (named.length > 0) return keysOfName(argument, named);
    if (existsSync(argument)) return keysAt(argument, known ?? []);
    if (!isName(argument) || /\.(crt|pem)$/.test(argument))
      throw invalidInput(`${argument}: no such file`);
    throw badArguments(
      known === null
        ? `to revoke the name ${quoteText(argument)}, set --dir to the directory of kvorum init; or name a certificate file`
        : `no certificate is named ${quoteText(argument)}; run kvorum cert list, or name a certificate file`,
    );
  });
  return [...new Map(keys.map((key) => [key.keyId, key])).values()];
}

/** Returns revoked keys only if the name has no others, so that a rerun completes a revocation. */
function keysOfName(name: string, named: readonly KnownKey[]): readonly KnownKey[] {
  const keys = named.filter(({ isRevoked }) => !isRevoked);
  if (keys.length === 0) return named;
  // A member's server and peer keys belong together.
  const groups = keys.map(({ certificates: [latest], keyId, path }) =>
    namesOf(latest).length > 0 ? dirname(path) : keyId,
  );
  if (new Set(groups).size === 1) return keys;
  const commands = keys.map(({ path }) => `  kvorum cert revoke ${shellWord(path)}`);
  throw badArguments(
    [`${name} has several keys, so name the file of each one to revoke:`, ...commands].join("\n"),
  );
}

function keysAt(path: string, known: readonly KnownKey[]): KnownKey[] {
  const isFolder = statSync(path).isDirectory();
  if (isFolder && ClusterDirectory.exists(path))
    throw badArguments(`name the folder of one client or former member in ${path}`);
  const keys = (isFolder ? certificateFilesIn(path) : [path]).flatMap((file): KnownKey[] => {
    const [certificate] = expecting("a PEM certificate such as app.crt", () =>
      readCertificates(file),
    );
    if (isCa(certificate)) return [];
    const keyId = keyIdOf(certificate);
    const unknown = {
      keyId,
      name: holderOf(file, certificate),
      files: [],
      path: file,
      isRevoked: false,
    };
    return [
      known.find((key) => key.keyId === keyId) ?? { ...unknown, certificates: [certificate] },
    ];
  });
  if (keys.length > 0) return keys;
  throw invalidInput(
    isFolder
      ? `${path} has no *.crt file of a member or client`
      : `${path} is a CA, which cannot be revoked; replace it in the CA files of all members`,
  );
}
