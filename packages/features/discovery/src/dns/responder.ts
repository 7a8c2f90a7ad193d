/**
 * Builds the response to a DNS query. The responder is authoritative-only, serves from memory and
 * performs no I/O.
 */

import { MAX_CNAME_HOPS, MAX_TCP_BYTES, MAX_UDP_BYTES, MIN_UDP_BYTES } from "./limits.ts";
import { HEADER_BYTES, parseQuery, type Query, type Question } from "./wire/query.ts";
import type { DnsRecord } from "./wire/records.ts";
import { type Rcode, ResponseWriter } from "./wire/response-writer.ts";
import type { RecordSets, Zone } from "./zones/zone.ts";

export type Protocol = "udp" | "tcp";

/** An ANY query returns the first existing record set in this order (RFC 8482, 4.1). */
const ANY_ORDER = ["SOA", "A", "AAAA", "CNAME", "SRV", "TXT", "PTR"];
const CNAME_QUERY_TYPES = ["A", "AAAA"];
const QUESTION_NAME_OFFSET = HEADER_BYTES;

export interface ResponderOptions {
  readonly zones: readonly Zone[];
  /**
   * Looks up a name outside the zones. Returns records only for the reverse name of a known
   * address, and null for other names.
   */
  reverse(labels: readonly string[]): RecordSets | "SERVFAIL" | null;
  isAllowed(clientAddress: string): boolean;
  /** Whether the data may be served. If not, names in the zones yield SERVFAIL. */
  isFresh(): boolean;
  /** Returns a number from 0 (inclusive) to 1 (exclusive). */
  random(): number;
  onResponse(protocol: Protocol, rcode: Rcode, isTruncated: boolean): void;
  /** Receives an exception from a zone, which is a bug. The response is SERVFAIL. */
  onError(error: unknown): void;
}

export class Responder {
  readonly #options: ResponderOptions;
  /** Longest apex first, so that a nested zone takes precedence. */
  readonly #zones: readonly Zone[];

  constructor(options: ResponderOptions) {
    this.#options = options;
    this.#zones = options.zones.toSorted((a, b) => b.apex.labels.length - a.apex.labels.length);
  }

  /** Returns null if the message gets no reply. */
  respond(message: Buffer, protocol: Protocol, clientAddress: string): Buffer | null {
    const query = parseQuery(message);
    if (query === null) return null;
    const maxBytes = maxResponseBytes(query, protocol);
    let writer = new ResponseWriter(query, maxBytes);
    let rcode: Rcode;
    try {
      rcode = this.#options.isAllowed(clientAddress)
        ? (query.error ?? this.#resolve(query.question, writer))
        : "REFUSED";
    } catch (error) {
      this.#options.onError(error);
      writer = new ResponseWriter(query, maxBytes);
      rcode = "SERVFAIL";
    }
    // Clear the TC bit, because a client has no fallback from TCP, and resolvers discard a TCP
    // response that has TC set.
    if (protocol === "tcp") writer.isTruncated = false;
    this.#options.onResponse(protocol, rcode, writer.isTruncated);
    return writer.finish(rcode);
  }

  #resolve(question: Question, writer: ResponseWriter): Rcode {
    const { isInternetClass, labels, type } = question;
    if (!isInternetClass || type === "AXFR" || type === "IXFR") return "REFUSED";
    const zone = this.#zoneOf(labels);
    const found = zone === undefined ? this.#options.reverse(labels) : lookup(zone, labels);
    if (found === null) return "REFUSED";
    if (found === "SERVFAIL" || !this.#options.isFresh()) return "SERVFAIL";
    writer.isAuthoritative = true;
    if (found !== "NXDOMAIN" && this.#writeAnswer(found, question, writer)) return "NOERROR";
    if (zone !== undefined) {
      const below = labels.slice(0, -zone.apex.labels.length);
      const apex = below.reduce((offset, label) => offset + 1 + label.length, QUESTION_NAME_OFFSET);
      if (writer.add("authority", apex, zone.apex.soa) < 0) writer.isTruncated = true;
    }
    return found === "NXDOMAIN" ? "NXDOMAIN" : "NOERROR";
  }

  /** Follows CNAME records within the zones. Returns false if the name has no matching record. */
  #writeAnswer(first: RecordSets, { labels, type }: Question, writer: ResponseWriter): boolean {
    let sets = first;
    let owner = QUESTION_NAME_OFFSET;
    const visited: string[] = [];
    while (visited.length < MAX_CNAME_HOPS) {
      const records = setOf(sets, type);
      if (records !== null) {
        this.#writeShuffled(records, owner, writer);
        return true;
      }
      const alias = CNAME_QUERY_TYPES.includes(type) ? sets.get("CNAME")?.[0] : undefined;
      if (alias === undefined) break;
      const offset = writer.add("answer", owner, alias);
      if (offset < 0) {
        writer.isTruncated = true;
        return true;
      }
      const target = alias.target!;
      const isLoop = target.name === labels.join(".") || visited.includes(target.name);
      visited.push(target.name);
      const targetLabels = target.name.split(".");
      const zone = isLoop ? undefined : this.#zoneOf(targetLabels);
      const found = zone === undefined ? "NXDOMAIN" : lookup(zone, targetLabels);
      if (typeof found === "string") break;
      sets = found;
      owner = offset + target.offset;
    }
    return visited.length > 0;
  }

  /**
   * Shuffles the records while writing them, so that the cost depends on the response size and not
   * on the size of the record set. Additional records come last, so they are the first to be
   * dropped.
   */
  #writeShuffled(records: DnsRecord[], owner: number, writer: ResponseWriter): void {
    let glue: Map<string, { readonly owner: number; readonly record: DnsRecord }> | undefined;
    for (let index = 0; index < records.length; index++) {
      const pick = index + Math.floor(this.#options.random() * (records.length - index));
      const record = records[pick]!;
      records[pick] = records[index]!;
      records[index] = record;
      const offset = writer.add("answer", owner, record);
      if (offset < 0) {
        writer.isTruncated = true;
        return;
      }
      const { target } = record;
      if (target?.glue && glue?.has(target.name) !== true) {
        glue ??= new Map();
        glue.set(target.name, { owner: offset + target.offset, record: target.glue });
      }
    }
    for (const entry of glue?.values() ?? []) writer.add("additional", entry.owner, entry.record);
  }

  #zoneOf(labels: readonly string[]): Zone | undefined {
    return this.#zones.find(({ apex }) => {
      const start = labels.length - apex.labels.length;
      return start >= 0 && apex.labels.every((label, index) => label === labels[start + index]);
    });
  }
}

function lookup(zone: Zone, labels: readonly string[]) {
  return zone.lookup(labels.slice(0, -zone.apex.labels.length));
}

function setOf(sets: RecordSets, type: string): DnsRecord[] | null {
  for (const candidate of type === "ANY" ? ANY_ORDER : [type]) {
    const records = sets.get(candidate);
    if (records !== undefined && records.length > 0) return records;
  }
  return null;
}

function maxResponseBytes({ edns }: Query, protocol: Protocol): number {
  if (protocol === "tcp") return MAX_TCP_BYTES;
  return Math.min(Math.max(edns?.udpPayloadBytes ?? 0, MIN_UDP_BYTES), MAX_UDP_BYTES);
}
