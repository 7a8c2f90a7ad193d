/** Limits of the DNS server. docs/service-discovery/dns.md lists the limits that users may run into. */

/** The size of a UDP response to a client without EDNS0 (RFC 1035, 4.2.1). */
export const MIN_UDP_BYTES = 512;
/** The buffer size in the OPT record of a response. It avoids IP fragmentation on any IPv6 path. */
export const ADVERTISED_UDP_BYTES = 1232;
/** The largest payload of a UDP datagram over IPv4. */
export const MAX_UDP_BYTES = 65_507;
/** The largest message size that fits in the length prefix of DNS over TCP. */
export const MAX_TCP_BYTES = 65_535;
/** A query larger than this is rejected with FORMERR before it is parsed. */
export const MAX_QUERY_BYTES = 4096;
/**
 * Maximum number of records in a query, excluding the question. This allows an SOA for IXFR, an OPT
 * and a signature.
 */
export const MAX_QUERY_RECORDS = 3;
/** Maximum number of CNAME records that are followed for one response. */
export const MAX_CNAME_HOPS = 8;

/** How long to wait for one upstream server before trying the next. */
export const UPSTREAM_TIMEOUT_MS = 2000;
/** Each forwarded query holds a socket. Further queries get SERVFAIL. */
export const MAX_FORWARDED_QUERIES = 256;
/** The limit for one client, so that it cannot occupy every socket. */
export const MAX_FORWARDED_QUERIES_PER_CLIENT = 192;

/** UDP responses are dropped while this many bytes are in the socket's send queue. */
export const MAX_UDP_QUEUE_BYTES = 1 << 20;
/** The requested size of the kernel's receive buffer, which holds queries while the member is busy. */
export const UDP_RECEIVE_BUFFER_BYTES = 4 << 20;

/** A TCP connection is closed if it completes no query for this long. */
export const TCP_IDLE_MS = 10_000;
/** Above either limit, the connection that has been idle for the longest time is closed. */
export const MAX_TCP_CONNECTIONS = 512;
export const MAX_TCP_CONNECTIONS_PER_CLIENT = 128;

/** Attempts to find a port that is free for both UDP and TCP, if the URL has port 0. */
export const PORT_ATTEMPTS = 10;

/**
 * Maximum number of client addresses whose --dns-allow result is cached. The cache is cleared when
 * it is full.
 */
export const MAX_CACHED_CLIENTS = 16_384;
/**
 * Maximum number of keys under one SkyDNS name that are used for a response. A DNS message cannot
 * hold more records than this.
 */
export const MAX_SKYDNS_ENTRIES = 4096;
/** The fraction of the heap limit that the keys of one SkyDNS zone may use. */
export const SKYDNS_HEAP_FRACTION = 1 / 16;
/** The estimated memory of one level of a SkyDNS zone's tree. */
export const SKYDNS_LABEL_BYTES = 384;
