/** etcdctl's global flags, most of which kvorum accepts too (docs/spec/etcdctl.md 2). */

import type { FlagSpec } from "@kvorum/command-kit";
import { bool, duration, int, list, text } from "@kvorum/command-kit";

/** Selects the v3 or v2 command set. Older scripts set this variable. */
export const API_VARIABLE = "ETCDCTL_API";

export const globalFlags: readonly FlagSpec[] = [
  text("auth-jwt-token", "JWT token for authentication (overrides --user and --password)"),
  text("cacert", "verify certificates of TLS-enabled secure servers using this CA bundle"),
  text("cert", "identify secure client using this TLS certificate file"),
  duration("command-timeout", "timeout for short running command (excluding dial timeout)", 5000),
  bool("debug", "print the effective settings and enable client-side debug logging"),
  duration("dial-timeout", "dial timeout for client connections", 2000),
  {
    ...text("discovery-srv", "domain name to query for SRV records describing cluster endpoints"),
    shorthand: "d",
  },
  text("discovery-srv-name", "service name to query when using DNS discovery"),
  list("endpoints", "gRPC endpoints", ["127.0.0.1:2379"]),
  bool("hex", "print byte strings as hex encoded strings"),
  bool("insecure-discovery", "accept insecure SRV records describing cluster endpoints", true),
  bool(
    "insecure-skip-tls-verify",
    "skip server certificate verification (for testing purposes only)",
  ),
  bool("insecure-transport", "disable transport security for client connections", true),
  duration("keepalive-time", "keepalive time for client connections", 2000),
  duration("keepalive-timeout", "keepalive timeout for client connections", 6000),
  text("key", "identify secure client using this TLS key file"),
  int("max-recv-bytes", "maximum response size in bytes (0 means 2^31-1)"),
  int("max-request-bytes", "maximum request size in bytes (0 means 2097152)"),
  text("password", "password for authentication (if set, --user must not include a password)"),
  text("user", "username[:password] for authentication (prompt if password is not supplied)"),
  {
    ...text("write-out", "set the output format (fields, json, protobuf, simple, table)", "simple"),
    shorthand: "w",
    choices: ["fields", "json", "protobuf", "simple", "table"],
  },
];
