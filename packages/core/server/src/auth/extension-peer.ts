import type { Peer } from "@kvorum/http2";

/** The client of an extension's local call. */
export class ExtensionPeer implements Peer {
  readonly address: string;
  readonly tlsCommonName = null;

  constructor(address: string) {
    this.address = address;
  }
}
