/** A responder over a catalog and a SkyDNS zone that a test fills directly, without a member. */

import { SeededRandom } from "@kvorum/base";
import { CatalogView, DEFAULT_LAYOUT } from "@kvorum/catalog";
import { clientFilter } from "../client-filter.ts";
import { Responder } from "../responder.ts";
import type { Protocol } from "../transport/listener.ts";
import { CatalogIndex } from "../zones/catalog-index.ts";
import { CatalogZone } from "../zones/catalog-zone.ts";
import { addressOfReverseName } from "../zones/reverse-name.ts";
import { SkydnsZone } from "../zones/skydns-zone.ts";
import { queryOf, type Response, responseOf } from "./messages.ts";

export class DnsFixture {
  readonly view = new CatalogView(DEFAULT_LAYOUT);
  readonly skydns: SkydnsZone;
  readonly responder: Responder;
  isFresh = true;
  revision = 1;

  constructor({ isLoaded = true } = {}) {
    const apex = { serverAddresses: ["10.9.9.9"], ttl: 5, revision: () => this.revision };
    const zone = new CatalogZone(new CatalogIndex(this.view), { ...apex, name: "consul" });
    this.skydns = new SkydnsZone({ ...apex, name: "sky.test" });
    const random = new SeededRandom(1);
    this.responder = new Responder({
      maxUdpBytes: 1232,
      recursor: null,
      zones: [zone, this.skydns],
      reverse(labels) {
        const address = addressOfReverseName(labels);
        return address === null ? null : zone.reverse(address);
      },
      isAllowed: clientFilter([{ address: "10.0.0.0", prefixLength: 8 }]),
      isFresh: () => this.isFresh,
      isIsolated: () => false,
      random: () => random.nextUint32() / 2 ** 32,
      onResponse() {},
      onError(error) {
        throw error;
      },
    });
    if (isLoaded) this.view.finishLoad(new Set(), 1);
    this.skydns.isLoaded = isLoaded;
  }

  /** Sets a key, or deletes it if `value` is null. */
  set(key: string, value: object | null): void {
    const revision = ++this.revision;
    const json = value && JSON.stringify(value);
    const entry =
      json === null
        ? null
        : { valueBytes: Buffer.from(json), revision, createRevision: revision, lease: null };
    this.view.apply([{ key, entry }], revision);
    this.skydns.set(key, json);
  }

  send(message: Buffer, protocol: Protocol = "udp", client = "10.0.0.1"): Buffer | null {
    return this.responder.respond(message, protocol, client) as Buffer | null;
  }

  query(line: string, options: { edns?: number; protocol?: Protocol } = {}): Response {
    return responseOf(this.send(queryOf(line, options.edns), options.protocol)!);
  }

  /** Returns the answers, or the kind of negative response. */
  lookUp(line: string): string[] | string {
    const { answers, rcode } = this.query(line);
    return rcode !== "NOERROR" ? rcode : answers.length === 0 ? "NODATA" : answers;
  }
}
