import type { Peer } from "@kvorum/http2";

/** The client of an extension's local call. */
export class ExtensionPeer implements Peer {
  readonly address: string;
  readonly tlsCommonName = null;
  /** The extension that opened the call. */
  readonly api: string;

  constructor(address: string, api = "") {
    this.api = api;
    this.address = address;
  }
}
