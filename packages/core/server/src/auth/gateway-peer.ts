import type { Peer } from "@kvorum/http2";

/** The client of a JSON gateway call. Wrappers of a call keep its peer, so handlers can test for it. */
export class GatewayPeer implements Peer {
  readonly address: string;
  /** Null unless the certificate authenticates this request. See `gatewayCertificateUser`. */
  readonly tlsCommonName: string | null;

  constructor(address: string, certificateUser: string | null = null) {
    this.address = address;
    this.tlsCommonName = certificateUser;
  }
}
