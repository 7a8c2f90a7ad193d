/** The text of a member's etcd.conf.yml. */

import { isIP } from "node:net";
import { join } from "node:path";
import { stringify } from "yaml";
import { editConfig, settingsOfConfig } from "./config-text.ts";
import { clientUrl, endpointsOf, type Inventory, type Member, peerUrl } from "./inventory.ts";
import { DATA_DIR, INITIAL_PASSWORD_FILE, JOIN_PASSWORD_FILE } from "./layout.ts";
import { isLoopback, isUnspecified } from "./names.ts";
import {
  defaultSections,
  homeOf,
  isSameValue,
  LOCAL_ADDRESS_GATE,
  sharedSettings,
} from "./shared-settings.ts";

export interface MemberPlan {
  /** The absolute path of the cluster's directory. */
  readonly directory: string;
  /** Includes the new members. */
  readonly inventory: Inventory;
  readonly member: Member;
  /** The IP address to listen on, or null to derive it from the member's address. */
  readonly listen: string | null;
  /** Null for an initial member. */
  readonly joining: Joining | null;
}

export interface Joining {
  /** The members that are already running. */
  readonly via: readonly Member[];
  /** The name of a dead member to remove first, or empty. */
  readonly replaces: string;
  /** Whether the member finishes its join without the operator, as after `kvorum member add`. */
  readonly isUnattended?: boolean;
}

/** The temporary user with which a member adds itself to the cluster. */
export const joinUser = ({ name }: Member): string => `join-${name}`;

export function memberConfig(plan: MemberPlan): string {
  const text = defaultConfig(plan);
  const defaults = settingsOfConfig(text);
  const chosen = Object.entries(sharedSettings(plan)).filter(
    ([key, value]) => !isSameValue(value, defaults[key]),
  );
  return editConfig(text, Object.fromEntries(chosen));
}

function defaultConfig(plan: MemberPlan): string {
  const { inventory, member } = plan;
  const home = homeOf(plan);
  const listeners = listenAddresses(plan);
  const tls = (name: string, ca: string) => ({
    "cert-file": join(home, `${name}.crt`),
    "key-file": join(home, `${name}.key`),
    "trusted-ca-file": join(home, ca),
    "client-cert-auth": true,
  });
  return [
    section(
      "With this file, only Kvorum's own flags and variables apply. Every flag is a valid key.",
      {
        name: member.name,
        "data-dir": inventory.isLocal ? join(home, "data") : DATA_DIR,
        "listen-client-urls": endpointsOf(listeners),
        "advertise-client-urls": clientUrl(member),
        "listen-peer-urls": peerUrl(listeners[0]),
        "initial-advertise-peer-urls": peerUrl(member),
      },
    ),
    ...(listeners[0].host === member.host && isIP(member.host) !== 0 && !isLoopback(member.host)
      ? [
          section(
            "Connects to peers from the advertised address. Remove it if the host lacks that address.",
            {
              "feature-gates": LOCAL_ADDRESS_GATE,
            },
          ),
        ]
      : []),
    section("The CAs are separate, so that a client cannot act as a member.", {
      "client-transport-security": tls("server", "ca.crt"),
      "peer-transport-security": tls("peer", "peer-ca.crt"),
    }),
    ...firstStartSections(plan, home),
    ...defaultSections(plan).map(([comment, settings]) => section(comment, settings)),
  ].join("\n");
}

function firstStartSections({ inventory, member, joining }: MemberPlan, home: string): string[] {
  if (joining === null) {
    return [
      section("Used only while the data directory is empty.", {
        "initial-cluster": inventory.members.map((one) => `${one.name}=${peerUrl(one)}`).join(),
        "initial-cluster-token": `kvorum-${inventory.id}`,
      }),
      section("Enables authentication before the first request. Never changes an existing user.", {
        "root-password-file": join(home, INITIAL_PASSWORD_FILE),
      }),
    ];
  }
  return [
    section("Used only until this member is a voter.", {
      join: endpointsOf(joining.via),
      ...(joining.replaces === "" ? {} : { "join-replace": joining.replaces }),
      "join-cacert": join(home, "ca.crt"),
      "join-cert": join(home, "server.crt"),
      "join-key": join(home, "server.key"),
      "join-user": joinUser(member),
      "join-password-file": join(home, JOIN_PASSWORD_FILE),
      ...(joining.isUnattended ? { "join-delete-user": true, "join-promote-after": "2s" } : {}),
    }),
  ];
}

/** Returns the addresses of the client listeners. Peers use only the first. */
function listenAddresses({ member, listen }: MemberPlan): [Member, ...Member[]] {
  // A listener needs an IP address.
  const host =
    listen ?? (isLoopback(member.host) || isIP(member.host) !== 0 ? member.host : "0.0.0.0");
  if (isLoopback(host) || isUnspecified(host)) return [{ ...member, host }];
  return [
    { ...member, host },
    { ...member, host: "127.0.0.1" },
  ];
}

/** Quotes every string, because YAML parsers disagree about names such as `no` and `1e3`. */
function section(comment: string, settings: object): string {
  const style = { defaultKeyType: "PLAIN", defaultStringType: "QUOTE_DOUBLE" } as const;
  return `# ${comment}\n${stringify(settings, { ...style, doubleQuotedAsJSON: true })}`;
}
