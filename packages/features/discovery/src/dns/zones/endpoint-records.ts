/** The record sets of a name that stands for several endpoints, such as a service. */

import type { DnsRecord } from "../wire/records.ts";
import type { RecordSets } from "./zone.ts";

export interface Endpoint {
  /** A key that is the same for all spellings of a host. */
  readonly hostKey: string;
  readonly hostType: "A" | "AAAA" | "CNAME";
  readonly hostRecord: DnsRecord;
  /** The SRV record. Null if the endpoint has no name that can be used as the SRV target. */
  readonly srv: DnsRecord | null;
  readonly port: number;
}

export class EndpointRecords implements RecordSets {
  readonly #sets = new Map<string, DnsRecord[]>();
  readonly #aliases: DnsRecord[] = [];

  /** Duplicate records are dropped (RFC 2181, 5). */
  constructor(endpoints: Iterable<Endpoint>) {
    const hosts = new Set<string>();
    const targets = new Set<string>();
    for (const { hostKey, hostRecord, hostType, port, srv } of endpoints) {
      if (!hosts.has(hostKey)) {
        hosts.add(hostKey);
        if (hostType === "CNAME") this.#aliases.push(hostRecord);
        else this.#add(hostType, hostRecord);
      }
      const target = `${srv?.target?.name}:${port}`;
      if (srv !== null && !targets.has(target)) {
        targets.add(target);
        this.#add("SRV", srv);
      }
    }
  }

  /**
   * A name can have only one CNAME, and a CNAME cannot coexist with address records. One alias is
   * therefore picked for each query.
   */
  get(type: string): DnsRecord[] | undefined {
    if (type !== "CNAME") return this.#sets.get(type);
    if (this.#aliases.length === 0 || this.#sets.has("A") || this.#sets.has("AAAA"))
      return undefined;
    return [this.#aliases[Math.floor(Math.random() * this.#aliases.length)]!];
  }

  #add(type: string, record: DnsRecord): void {
    const set = this.#sets.get(type);
    if (set === undefined) this.#sets.set(type, [record]);
    else set.push(record);
  }
}
