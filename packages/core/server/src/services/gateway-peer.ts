import type { Peer } from "@kvorum/http2";

/** The client of a JSON gateway call. Wrappers of a call keep its peer, so handlers can test for it. */
export class GatewayPeer implements Peer {
  readonly address: string;
  /** The gateway never authenticates by the certificate's common name. */
  readonly tlsCommonName = null;

  constructor(address: string) {
    this.address = address;
  }
}
