import type { Extension, ExtensionSettings } from "@kvorum/server/extension";
import { type Flags, flags } from "./flags.ts";

/** `--join`: adds this member to a running cluster. See docs/operate/clustering.md. */
export const join: Extension<Flags> = {
  name: "join",
  flags,
  hasMembershipHooks: true,
  validate,
  isEnabled: (settings) => settings.flags.join.length > 0,
  load: () => import("./start.ts"),
};

function validate({ config, flags: values, isSet }: ExtensionSettings<Flags>): string | null {
  if (values.join.length === 0) {
    // Without this check the member would bootstrap a cluster instead of joining one.
    const stray = (Object.keys(flags) as (keyof Flags)[]).find(isSet);
    if (stray === undefined) return null;
    return stray === "join" ? "--join must not be empty" : `--${stray} requires --join`;
  }
  const { discovery } = config;
  if (discovery.srvDomain !== "" || discovery.endpoints.length > 0 || discovery.url !== "") {
    return "--join cannot be combined with discovery";
  }
  if (config.proxy.mode !== "off") return "--join cannot be combined with --proxy";
  if (values["join-as"] !== "voter" && values["join-as"] !== "learner") {
    return "--join-as must be 'voter' or 'learner'";
  }
  if (values["join-delete-user"] && values["join-as"] === "learner") {
    return "--join-delete-user cannot be combined with --join-as=learner";
  }
  for (const name of ["join-promote-after", "join-replace-after"] as const) {
    if (values[name] < 0) return `--${name} must not be negative`;
  }
  if (values["join-after-removal"] && config.walDir !== "") {
    return "--join-after-removal cannot be combined with --wal-dir";
  }
  if (values["join-user"].includes(":")) {
    return "--join-user takes only a name; put the password in --join-password-file";
  }
  if (values["join-delete-user"] && ["", "root"].includes(values["join-user"])) {
    return "--join-delete-user requires a --join-user other than root";
  }
  for (const [one, other] of [
    ["join-user", "join-password-file"],
    ["join-cert", "join-key"],
  ] as const) {
    if ((values[one] === "") !== (values[other] === "")) {
      return `--${one} and --${other} must be set together`;
    }
  }
  const hasTlsFiles = values["join-cacert"] !== "" || values["join-cert"] !== "";
  if (hasTlsFiles && values.join.some(({ scheme }) => scheme === "http" || scheme === "unix")) {
    return "--join-cacert and --join-cert require https URLs in --join";
  }
  return null;
}
