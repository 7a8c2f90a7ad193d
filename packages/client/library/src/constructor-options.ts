/** Validates and normalizes the argument of `new Etcd()`. */

import {
  aliased,
  checkArgument,
  checkOptions,
  must,
  type Rule,
  type Schema,
  tuning,
  warnOnce,
} from "@kvorum/base/options";
import { EndpointError, parseEndpoint } from "@kvorum/transport";
import type { EtcdOptions } from "./options.ts";

const CALL = "new Etcd()";

const textOrBytes: Rule = {
  expected: "a string or a Uint8Array",
  accepts: (value) => typeof value === "string" || ArrayBuffer.isView(value),
};

const tlsSchema: Schema = {
  options: {
    ca: aliased(textOrBytes, "rootCertificate", "cacert", "caFile", "caPath"),
    cert: aliased(textOrBytes, "certChain", "certificate", "certFile", "certPath", "pfx"),
    key: aliased(textOrBytes, "privateKey", "keyFile", "keyPath"),
    serverName: must.string,
    rejectUnauthorized: aliased(must.boolean, "insecure", "insecureSkipVerify"),
  },
  mistakes: [
    [["passphrase"], "decrypt the key first"],
    [["checkServerIdentity", "crl"], "this check is not supported"],
  ],
};

const schema: Schema = {
  options: {
    endpoints: {
      expected: "a string or an array of strings",
      accepts: (value) => typeof value === "string" || must.strings.accepts(value),
      aliases: ["hosts", "host", "hostname", "port", "url", "urls", "uri", "address", "servers"],
    },
    user: aliased(must.string, "username", "auth"),
    password: aliased(must.string, "pass", "pwd"),
    token: aliased(must.string, "authToken", "jwt"),
    tls: {
      expected: "an object",
      accepts: (value) => value === true || must.object.accepts(value),
      aliases: ["ssl", "secure", "credentials", "cacert", ...Object.keys(tlsSchema.options)],
    },
    namespace: aliased(textOrBytes, "prefix", "keyPrefix"),
    timeoutMs: tuning(must.number, "timeout", "requestTimeout"),
    connectTimeoutMs: tuning(must.number, "dialTimeout", "dialTimeoutMs"),
    autoSyncIntervalMs: tuning(must.positive, "autoSync", "autoSyncInterval"),
    keepAliveMs: tuning(must.number),
    keepAliveTimeoutMs: tuning(must.positive),
    maxRequestBytes: tuning(must.positiveCount, "maxCallSendMsgSize", "maxRequestSize"),
    onFailedAttempt: tuning(must.function),
    onCall: tuning(must.function),
    onConnectionChange: tuning(must.function),
  },
};

/** Returns options whose `endpoints` is an array without credentials. */
export function normalizeOptions(argument: unknown, extra: unknown): EtcdOptions {
  // Reject a second argument only if it is an object, because Array.prototype.map() passes an index
  // as the second argument.
  if (typeof extra === "object") {
    throw new TypeError(
      `${CALL} takes one argument, as in new Etcd({ endpoints, user, password })`,
    );
  }
  const isEndpoints = typeof argument === "string" || Array.isArray(argument);
  const given = argument instanceof URL ? argument.href : argument;
  const options = (
    isEndpoints || argument instanceof URL ? { endpoints: given } : given
  ) as EtcdOptions;
  checkArgument(CALL, "the argument", options, {
    ...must.object,
    expected: "endpoints or options",
  });
  checkOptions(CALL, options, schema);
  if (typeof options.tls === "object" && options.tls !== null) {
    checkOptions(`${CALL} tls`, options.tls, tlsSchema);
  }
  if (options.endpoints === undefined) return options;
  const parsed = [options.endpoints].flat().flatMap(splitList).map(takeCredentials);
  let { user, password } = options;
  for (const { credentials } of parsed) {
    if (credentials === null) continue;
    user ??= credentials.user;
    password ??= credentials.password;
    if (user !== credentials.user || password !== credentials.password) {
      throw new TypeError(`${CALL}: the credentials in an endpoint differ from the others given`);
    }
  }
  // Object spread would miss options that are getters of a class.
  const known = Object.keys(schema.options).map((name) => [name, Reflect.get(options, name)]);
  const endpoints = parsed.map(({ endpoint }) => endpoint);
  return { ...Object.fromEntries(known), endpoints, user, password } as EtcdOptions;
}

/**
 * Splits a comma-separated list. A socket path may contain commas, so it ends only at a comma that
 * is followed by a URL scheme.
 */
function splitList(list: string): readonly string[] {
  const separator = /^\s*unixs?:/.test(list) ? /,(?=\s*(?:unixs?|https?):)/ : ",";
  return list.split(separator).filter((part) => part.trim() !== "");
}

function takeCredentials(text: string): {
  readonly endpoint: string;
  readonly credentials: { readonly user: string; readonly password: string } | null;
} {
  if (/^\s*unixs?:/i.test(text)) return { endpoint: text, credentials: null };
  const [, scheme = "", userInfo, rest] = /^\s*([a-z][a-z0-9+.-]*:\/\/)?(?:(.*)@)?(.*)$/is.exec(
    text,
  )!;
  const endpoint = scheme + rest!;
  const credentials = userInfo === undefined ? null : parseUserInfo(userInfo);
  parseEndpoint(endpoint);
  if (/[/?#]./.test(rest!.trim())) {
    warnOnce(`${CALL}: the path of an endpoint is ignored; use "namespace" for a key prefix`);
  }
  return { endpoint, credentials };
}

/** The error message never quotes the endpoint, because the endpoint contains a password. */
function parseUserInfo(userInfo: string): { readonly user: string; readonly password: string } {
  const colon = userInfo.indexOf(":");
  try {
    if (colon > 0) {
      const user = decodeURIComponent(userInfo.slice(0, colon));
      return { user, password: decodeURIComponent(userInfo.slice(colon + 1)) };
    }
  } catch {
    // Malformed percent-encoding is reported below.
  }
  throw new EndpointError(
    'credentials in an endpoint must be "user:password@", with "," and "%" percent-encoded',
  );
}
