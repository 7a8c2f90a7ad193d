/** Test certificates, and the matrix that compares Kvorum's certificate validation with Go's. */
export {
  alternativeNames,
  buildCertificate,
  buildCrl,
  extendedKeyUsage,
  keyUsage,
  type TestCertificate,
} from "./certificate-builder.ts";
export {
  assertVerdicts,
  type BuiltCase,
  buildMatrix,
  type CasePaths,
  dialerAccepts,
  kvorumAccepts,
  listenerAccepts,
  writeCaseFiles,
} from "./matrix.ts";
export { defaultLocalPair, Pki, pairOf, type RemoteRole } from "./matrix-case.ts";
