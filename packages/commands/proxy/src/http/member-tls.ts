/** The TLS settings with which the proxy connects to members. */

import {
  defaultCas,
  keepingLastValid,
  leafCertificate,
  memoizeLast,
  type TlsCredentials,
  type TlsPaths,
  type TlsSettings,
  watchTlsFiles,
} from "@kvorum/net";

export interface MemberTls {
  readonly settings: TlsSettings;
  /** The common name of the certificate; empty if there is none. */
  readonly user: string;
  /** A copy of `settings` that omits the certificate if it names a user. */
  readonly anonymous: TlsSettings;
}

/**
 * Returns a function that reads the current settings. While the files are unusable, such as halfway
 * through a renewal, the function returns the previous settings.
 * @throws TlsInputError if the files are unusable now
 */
export function memberTls(paths: TlsPaths): () => MemberTls {
  const read = keepingLastValid(watchTlsFiles(paths));
  const describe = memoizeLast((credentials: TlsCredentials): MemberTls => {
    const { cert, ca = defaultCas(process.env) } = credentials;
    const settings = { ...credentials, ca };
    const user = cert === undefined ? "" : leafCertificate(cert).commonName;
    return { settings, user, anonymous: user === "" ? settings : { ca } };
  });
  return () => describe(read());
}
