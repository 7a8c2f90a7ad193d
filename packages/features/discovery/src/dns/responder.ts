/**
 * Builds the response to a DNS query. Names in the zones are served from memory. Other names are
 * forwarded if there is a recursor.
 */

import { MAX_CNAME_HOPS, MAX_TCP_BYTES, MIN_UDP_BYTES } from "./limits.ts";
import { resolveAddresses, type Upstream } from "./recursor.ts";
import type { Protocol, Response } from "./transport/listener.ts";
import { isHealthQuery } from "./wire/health-query.ts";
import {
  HEADER_BYTES,
  isRecursionDesired,
  parseQuery,
  type Query,
  type Question,
} from "./wire/query.ts";
import type { DnsRecord } from "./wire/records.ts";
import { isTruncated, type Rcode, ResponseWriter, rcodeOf } from "./wire/response-writer.ts";
import type { RecordSets, Zone } from "./zones/zone.ts";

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
  readonly maxUdpBytes: number;
  readonly recursor: Upstream | null;
  isAllowed(clientAddress: string): boolean;
  /** Whether the data may be served. If not, names in the zones yield SERVFAIL. */
  isFresh(): boolean;
  /** Whether agents should prefer another member. */
  isIsolated(): boolean;
  /** Returns a number from 0 (inclusive) to 1 (exclusive). */
  random(): number;
  onResponse(protocol: Protocol, rcode: Rcode, isTruncated: boolean): void;
  /** Receives an exception from a zone, which is a bug. The response is SERVFAIL. */
  onError(error: unknown): void;
}

/** A query, with the details of its transport. */
interface Request {
  readonly query: Query;
  readonly protocol: Protocol;
  readonly client: string;
  readonly maxBytes: number;
  /** Null unless the client may use a recursor. */
  readonly recursor: Upstream | null;
}

/** The answer section: a chain of CNAME records, and the records of the name that it leads to. */
interface Answer {
  readonly aliases: readonly DnsRecord[];
  readonly records: DnsRecord[];
  /** The target of the last alias, if it is outside the zones. */
  readonly externalName?: string;
}

export class Responder {
  readonly #options: ResponderOptions;
  /** Longest apex first, so that a nested zone takes precedence. */
  readonly #zones: readonly Zone[];

  constructor(options: ResponderOptions) {
    this.#options = options;
    this.#zones = options.zones.toSorted((a, b) => b.apex.labels.length - a.apex.labels.length);
  }

  respond(message: Buffer, protocol: Protocol, client: string): Response {
    const query = parseQuery(message);
    if (query === null) return null;
    const options = this.#options;
    const offeredBytes = Math.max(query.edns?.udpPayloadBytes ?? 0, MIN_UDP_BYTES);
    const maxBytes =
      protocol === "tcp" ? MAX_TCP_BYTES : Math.min(offeredBytes, options.maxUdpBytes);
    const isAllowed = options.isAllowed(client);
    const recursor = isAllowed ? options.recursor : null;
    const request = { query, protocol, client, maxBytes, recursor };
    if (!isAllowed) return this.#finish(request, "REFUSED");
    if (query.error !== null) return this.#finish(request, query.error);
    // Health queries are not counted as responses.
    if (isHealthQuery(query.question))
      return new ResponseWriter(query, maxBytes).finish(
        options.isIsolated() ? "SERVFAIL" : "NOERROR",
      );
    try {
      const response = this.#resolve(request, query.question);
      return response instanceof Promise
        ? response.catch((error: unknown) => this.#fail(request, error))
        : response;
    } catch (error) {
      return this.#fail(request, error);
    }
  }

  #resolve(request: Request, question: Question): Buffer | Promise<Buffer> {
    const { isInternetClass, labels, type } = question;
    if (!isInternetClass || type === "AXFR" || type === "IXFR")
      return this.#finish(request, "REFUSED");
    const recursor = isRecursionDesired(request.query) ? request.recursor : null;
    const zone = this.#zoneOf(labels);
    const found = zone === undefined ? this.#options.reverse(labels) : lookup(zone, labels);
    if (found === null)
      return recursor === null ? this.#finish(request, "REFUSED") : this.#relay(request, recursor);
    if (found === "SERVFAIL" || !this.#options.isFresh()) return this.#finish(request, "SERVFAIL");
    if (found === "NXDOMAIN") return this.#deny(request, "NXDOMAIN", zone, labels);
    const answer = this.#follow(found, question);
    const { aliases, externalName } = answer;
    if (aliases.length + answer.records.length === 0)
      return this.#deny(request, "NOERROR", zone, labels);
    if (externalName === undefined || recursor === null) return this.#answer(request, answer);
    return resolveAddresses(recursor, externalName, type as "A" | "AAAA", request.client).then(
      (records) =>
        records === null
          ? this.#finish(request, "SERVFAIL")
          : this.#answer(request, { aliases, records }),
    );
  }

  /** Follows CNAME records within the zones. */
  #follow(first: RecordSets, { labels, type }: Question): Answer {
    const aliases: DnsRecord[] = [];
    for (let sets = first; aliases.length < MAX_CNAME_HOPS;) {
      const records = setOf(sets, type);
      if (records !== null) return { aliases, records };
      const alias = CNAME_QUERY_TYPES.includes(type) ? sets.get("CNAME")?.[0] : undefined;
      if (alias === undefined) break;
      const { name } = alias.target!;
      const isLoop = name === labels.join(".") || aliases.some((one) => one.target!.name === name);
      aliases.push(alias);
      if (isLoop) break;
      const targetLabels = name.split(".");
      const zone = this.#zoneOf(targetLabels);
      if (zone === undefined) return { aliases, records: [], externalName: name };
      const found = lookup(zone, targetLabels);
      if (typeof found === "string") break;
      sets = found;
    }
    return { aliases, records: [] };
  }

  async #relay(request: Request, recursor: Upstream): Promise<Buffer> {
    const { query, protocol, client, maxBytes } = request;
    const response = await recursor.forward(query, protocol, client);
    if (response === null) return this.#finish(request, "SERVFAIL");
    if (response.length > maxBytes) {
      const writer = new ResponseWriter(query, maxBytes);
      writer.isTruncated = true;
      return this.#finish(request, rcodeOf(response), writer);
    }
    this.#options.onResponse(protocol, rcodeOf(response), isTruncated(response));
    return response;
  }

  #answer(request: Request, { aliases, records }: Answer): Buffer {
    const writer = new ResponseWriter(request.query, request.maxBytes);
    writer.isAuthoritative = true;
    let owner = QUESTION_NAME_OFFSET;
    for (const alias of aliases) {
      const offset = writer.add("answer", owner, alias);
      writer.isTruncated = offset < 0;
      if (writer.isTruncated) break;
      owner = offset + alias.target!.offset;
    }
    if (!writer.isTruncated) this.#writeShuffled(records, owner, writer);
    return this.#finish(request, "NOERROR", writer);
  }

  /** Responds with NXDOMAIN or NODATA, and the zone's SOA record. */
  #deny(request: Request, rcode: Rcode, zone: Zone | undefined, labels: readonly string[]): Buffer {
    const writer = new ResponseWriter(request.query, request.maxBytes);
    writer.isAuthoritative = true;
    if (zone !== undefined) {
      const below = labels.slice(0, -zone.apex.labels.length);
      const apex = below.reduce((offset, label) => offset + 1 + label.length, QUESTION_NAME_OFFSET);
      writer.isTruncated = writer.add("authority", apex, zone.apex.soa) < 0;
    }
    return this.#finish(request, rcode, writer);
  }

  #fail(request: Request, error: unknown): Buffer {
    this.#options.onError(error);
    return this.#finish(request, "SERVFAIL");
  }

  #finish(
    { query, protocol, maxBytes, recursor }: Request,
    rcode: Rcode,
    writer = new ResponseWriter(query, maxBytes),
  ): Buffer {
    // Clear the TC bit, because a client has no fallback from TCP, and resolvers discard a TCP
    // response that has TC set.
    if (protocol === "tcp") writer.isTruncated = false;
    writer.isRecursionAvailable = recursor !== null;
    this.#options.onResponse(protocol, rcode, writer.isTruncated);
    return writer.finish(rcode);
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
