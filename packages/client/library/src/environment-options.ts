/** Converts etcdctl's environment variables to the options of a client. */

import { messageOf, parseBool, parseDuration } from "@kvorum/base";
import { keepingLastValid, watchTlsFiles } from "@kvorum/net";
import { parseEndpoint, usesTls } from "@kvorum/transport";
import type { EtcdOptions, EtcdTls } from "./options.ts";

type Variables = Readonly<Record<string, string | undefined>>;

const milliseconds = (text: string): number => Number(parseDuration(text)) / 1e6;

/**
 * @param overrides - take precedence. Any of their credentials replaces all those of the variables.
 * @internal
 */
export function environmentOptions(env: Variables, overrides: EtcdOptions): EtcdOptions {
  const read = <Value>(name: string, parse: (text: string) => Value): Value | undefined => {
    const text = env[`ETCDCTL_${name}`];
    try {
      return text ? parse(text) : undefined;
    } catch (cause) {
      throw new TypeError(`Etcd.fromEnv(): ETCDCTL_${name}: ${messageOf(cause)}`, { cause });
    }
  };
  const given: EtcdOptions = withoutUndefined(overrides);
  const endpoints = given.endpoints ?? read("ENDPOINTS", String);
  if (endpoints === undefined && read("DISCOVERY_SRV", String) !== undefined)
    throw new TypeError(
      "Etcd.fromEnv(): set ETCDCTL_ENDPOINTS, or use Etcd.discover() for ETCDCTL_DISCOVERY_SRV",
    );
  const timeoutMs = read("COMMAND_TIMEOUT", milliseconds);
  const hasCredentials = (given.user ?? given.token) !== undefined;
  const options = {
    endpoints,
    ...(!hasCredentials && credentialsOf(env, given.password)),
    tls: given.tls ?? tlsOf(read, [endpoints ?? "localhost:2379"].flat()[0] ?? ""),
    timeoutMs: timeoutMs === 0 ? null : timeoutMs,
    connectTimeoutMs: read("DIAL_TIMEOUT", milliseconds) || undefined,
    keepAliveMs: read("KEEPALIVE_TIME", milliseconds) || undefined,
    keepAliveTimeoutMs: read("KEEPALIVE_TIMEOUT", milliseconds) || undefined,
    maxRequestBytes: read("MAX_REQUEST_BYTES", wholeNumber) || undefined,
  };
  return { ...withoutUndefined(options), ...given };
}

function withoutUndefined(options: object): EtcdOptions {
  return Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined));
}

function wholeNumber(text: string): number {
  if (!/^\d+$/.test(text)) throw new Error("expected a number");
  return Number(text);
}

function credentialsOf(env: Variables, givenPassword: string | undefined): EtcdOptions {
  const { ETCDCTL_AUTH_JWT_TOKEN: token, ETCDCTL_USER: user } = env;
  if (token) return { token };
  if (!user) return {};
  const password = givenPassword ?? env["ETCDCTL_PASSWORD"];
  if (password) return { user, password };
  const [, name, rest] = /^([^:]+):(.+)$/s.exec(user) ?? [];
  if (name === undefined || rest === undefined)
    throw new TypeError(
      "Etcd.fromEnv(): ETCDCTL_USER needs a password, after a colon or in ETCDCTL_PASSWORD",
    );
  return { user: name, password: rest };
}

/** As in etcdctl, the scheme of the first endpoint decides whether TLS is used. */
function tlsOf(
  read: <Value>(name: string, parse: (text: string) => Value) => Value | undefined,
  endpoints: string,
): EtcdTls | undefined {
  const [certFile = "", keyFile = "", caFile = ""] = ["CERT", "KEY", "CACERT"].map((name) =>
    read(name, String),
  );
  const rejectUnauthorized = read("INSECURE_SKIP_TLS_VERIFY", parseBool) !== true;
  const isConfigured =
    certFile + keyFile + caFile !== "" ||
    !rejectUnauthorized ||
    read("INSECURE_TRANSPORT", parseBool) === false;
  const first = endpoints.replace(/^([^/,]*\/\/)?[^/,]*@/, "$1").split(",")[0]!;
  if (!isConfigured || !usesTls([parseEndpoint(first)], true)) return undefined;
  // While a renewal has replaced only one file of the pair, the previous pair stays in use.
  const files = keepingLastValid(watchTlsFiles({ certFile, keyFile, caFile }));
  const tls = { rejectUnauthorized };
  for (const name of Object.keys(files()) as ("cert" | "key" | "ca")[])
    Object.defineProperty(tls, name, { enumerable: true, get: () => files()[name] });
  return tls;
}
