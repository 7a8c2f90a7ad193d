/** The nested objects of the configuration file, and the setting that each of their keys maps to. */

import type { SettingName } from "./flags.ts";

export interface Section {
  /** The Go type that appears in etcd's error message if the section is not an object. */
  readonly goType: string;
  readonly keys: { readonly [key: string]: SettingName | Section };
}

export const sections: { readonly [key: string]: Section } = {
  "client-transport-security": {
    goType: "embed.securityConfig",
    keys: {
      "cert-file": "cert-file",
      "key-file": "key-file",
      "client-cert-file": "client-cert-file",
      "client-key-file": "client-key-file",
      "client-cert-auth": "client-cert-auth",
      "trusted-ca-file": "trusted-ca-file",
      "auto-tls": "auto-tls",
      "allowed-cn": "client-cert-allowed-cn",
      "allowed-hostname": "client-cert-allowed-hostname",
      "skip-client-san-verification": "client-skip-client-san-verification",
    },
  },
  "peer-transport-security": {
    goType: "embed.securityConfig",
    keys: {
      "cert-file": "peer-cert-file",
      "key-file": "peer-key-file",
      "client-cert-file": "peer-client-cert-file",
      "client-key-file": "peer-client-key-file",
      "client-cert-auth": "peer-client-cert-auth",
      "trusted-ca-file": "peer-trusted-ca-file",
      "auto-tls": "peer-auto-tls",
      "allowed-cn": "peer-cert-allowed-cn",
      "allowed-hostname": "peer-cert-allowed-hostname",
      "skip-client-san-verification": "peer-skip-client-san-verification",
    },
  },
  "socket-options": {
    goType: "transport.SocketOpts",
    keys: { "reuse-port": "socket-reuse-port", "reuse-address": "socket-reuse-address" },
  },
  "discovery-config": {
    goType: "v3discovery.DiscoveryConfig",
    keys: {
      token: "discovery-token",
      client: {
        goType: "clientv3.ConfigSpec",
        keys: {
          endpoints: "discovery-endpoints",
          "request-timeout": "discovery-request-timeout",
          "dial-timeout": "discovery-dial-timeout",
          "keepalive-time": "discovery-keepalive-time",
          "keepalive-timeout": "discovery-keepalive-timeout",
          secure: {
            goType: "clientv3.SecureConfig",
            keys: {
              cert: "discovery-cert",
              key: "discovery-key",
              cacert: "discovery-cacert",
              "insecure-transport": "discovery-insecure-transport",
              "insecure-skip-tls-verify": "discovery-insecure-skip-tls-verify",
            },
          },
          auth: {
            goType: "clientv3.AuthConfig",
            keys: { username: "discovery-user", password: "discovery-password" },
          },
        },
      },
    },
  },
};

/**
 * Returns the path of keys to a setting in a section, outermost first. Returns null if the setting
 * is not in any section.
 */
export function sectionPath(
  setting: string,
  keys: Section["keys"] = sections,
): readonly string[] | null {
  for (const [key, target] of Object.entries(keys)) {
    if (target === setting) return [key];
    const path = typeof target === "string" ? null : sectionPath(setting, target.keys);
    if (path !== null) return [key, ...path];
  }
  return null;
}
