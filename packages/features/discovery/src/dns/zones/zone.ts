/** The zone interface that the responder uses, and the records that every zone has. */

import {
  addressRecord,
  addressType,
  type DnsRecord,
  nameRecord,
  soaRecord,
} from "../wire/records.ts";

/** The record sets of an existing name. The responder reorders the arrays in place. */
export interface RecordSets {
  /** Returns undefined or an empty array if the name has no record of this type. */
  get(type: string): DnsRecord[] | undefined;
}

/** A name that has no records but has names below it. A query for it yields NODATA (RFC 8020). */
export const EMPTY_NON_TERMINAL: RecordSets = new Map();

export type Lookup = RecordSets | "NXDOMAIN" | "SERVFAIL";

export interface Zone {
  readonly apex: Apex;
  /** @param labels - the labels below the apex, in lower case. Empty for the apex itself. */
  lookup(labels: readonly string[]): Lookup;
}

export interface ApexOptions {
  /** In lower case, without a trailing dot. */
  readonly name: string;
  /** The name server's labels below the apex. */
  readonly nameServer: string;
  readonly serverAddresses: readonly string[];
  readonly ttl: number;
  readonly revision: () => number;
}

export class Apex implements RecordSets {
  readonly name: string;
  readonly labels: readonly string[];
  /** The addresses of the name server. */
  readonly nameServer: RecordSets;
  readonly #options: ApexOptions;
  readonly #ns: DnsRecord[];
  #soa: { readonly serial: number; readonly record: DnsRecord } | null = null;

  constructor(options: ApexOptions) {
    const { name, nameServer, serverAddresses, ttl } = options;
    this.#options = options;
    this.name = name;
    this.labels = name.split(".");
    const ofType = (type: string): DnsRecord[] =>
      serverAddresses
        .filter((address) => addressType(address) === type)
        .map((address) => addressRecord(address, ttl));
    const [v4, v6] = [ofType("A"), ofType("AAAA")];
    this.nameServer = new Map([
      ["A", v4],
      ["AAAA", v6],
    ]);
    this.#ns = [nameRecord("NS", `${nameServer}.${name}`, ttl, v4[0] ?? v6[0])];
  }

  get soa(): DnsRecord {
    const { name, nameServer, revision, ttl } = this.#options;
    const serial = revision() % 2 ** 32;
    if (this.#soa?.serial !== serial) {
      const record = soaRecord({
        mname: `${nameServer}.${name}`,
        rname: `hostmaster.${name}`,
        serial,
        refresh: 3600,
        retry: 600,
        expire: 86_400,
        minimum: ttl,
      });
      this.#soa = { serial, record };
    }
    return this.#soa.record;
  }

  get(type: string): DnsRecord[] | undefined {
    return type === "SOA" ? [this.soa] : type === "NS" ? this.#ns : undefined;
  }
}
