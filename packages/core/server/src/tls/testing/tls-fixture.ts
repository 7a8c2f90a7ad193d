/** A complete TLS listener whose files and clock are controlled by the test. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { type ConnectionOptions, connect, type TLSSocket } from "node:tls";
import { FakeTime } from "@kvorum/base/testing";
import { GrpcRoutes, Http2Server } from "@kvorum/http2";
import type { TlsProtocol } from "@kvorum/net";
import { clientCommonName } from "@kvorum/net";
import { Logger } from "@kvorum/telemetry";
import { chooseCipherSuites } from "../../config/cipher-suites.ts";
import type { TlsFiles } from "../../config/server-config.ts";
import { ClientListener } from "../../listeners/client-listener.ts";
import type { IoThreads } from "../../listeners/threads/io-threads.ts";
import { borrowThreads, skipThreads } from "../../listeners/threads/testing/shared-threads.ts";
import { CertificateRules } from "../certificate-rules.ts";
import type { NameResolver } from "../client-identity.ts";
import { ServerSide } from "../server-side.ts";
import type { Issued } from "./authority.ts";

/** The per-address limit on pending handshakes in the test fixture. */
export const MAX_HANDSHAKES_PER_ADDRESS = 64;

export const noFiles: TlsFiles = {
  certFile: "",
  keyFile: "",
  clientCertFile: "",
  clientKeyFile: "",
  trustedCaFile: "",
  crlFile: "",
  clientCertAuth: false,
  autoTls: false,
  allowedCommonNames: [],
  allowedHostnames: [],
  skipClientSanVerification: false,
};

export const anyProtocol: TlsProtocol = {
  ciphers: chooseCipherSuites([]).ciphers,
  minVersion: "TLSv1.2",
  maxVersion: "TLSv1.3",
};

export interface LogLine {
  readonly msg: string;
  readonly error?: string;
  readonly [field: string]: unknown;
}

export function recordingLogger(): { readonly logger: Logger; readonly lines: LogLine[] } {
  const lines: LogLine[] = [];
  const sink = {
    write: (text: string): void => {
      for (const line of text.trimEnd().split("\n")) lines.push(JSON.parse(line) as LogLine);
    },
    flush: () => {},
    close: () => {},
  };
  const clock = { monotonicMs: () => 0, wallMs: () => 0 };
  return {
    logger: Logger.create({ level: "info", format: "json", sinks: [sink], clock }),
    lines,
  };
}

export function temporaryDirectory(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), "kvorum-tls-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** Writes a certificate and its key, and returns their paths. */
export function writePair(
  directory: string,
  name: string,
  { cert, key }: Issued,
): { certFile: string; keyFile: string } {
  const paths = {
    certFile: join(directory, `${name}.pem`),
    keyFile: join(directory, `${name}.key`),
  };
  writeFileSync(paths.certFile, cert);
  writeFileSync(paths.keyFile, key);
  return paths;
}

/**
 * Returns a fake clock that starts at the real time, so that newly issued certificates are valid.
 */
export function tlsTime(): FakeTime {
  const time = new FakeTime({ isSoonReal: true });
  time.wallStartMs = Date.now();
  return time;
}

const threadedTests = new WeakSet<TestContext>();
const threadedPorts = new Set<number>();

/**
 * Declares a test twice. In the second, client listeners have I/O threads, and requests use HTTP/2 by
 * default, because other connections stay on the main thread.
 */
export function testInBothModes(name: string, run: (t: TestContext) => Promise<void>): void {
  test(name, run);
  test(`${name}, with I/O threads`, { skip: skipThreads }, (t) => {
    threadedTests.add(t);
    return run(t);
  });
}

/** Over HTTP/2, the body imitates the end of an HTTP/1.1 response. */
const SECURE_BODY = "\r\n\r\nsecure";

const HTTP2_GET = Buffer.concat([
  Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"),
  // An empty SETTINGS frame, and the HEADERS frame of `GET https://x/`.
  Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]),
  Buffer.from([0, 0, 6, 1, 5, 0, 0, 0, 1, 0x82, 0x87, 0x84, 1, 1, 0x78]),
]);

/** Returns the TLS options and the bytes of a request that suits the site's mode. */
export function requestFor(
  port: number,
  connection = "keep-alive",
): { readonly ALPNProtocols?: string[]; readonly request: string | Uint8Array } {
  return threadedPorts.has(port)
    ? { ALPNProtocols: ["h2"], request: HTTP2_GET }
    : { request: `GET / HTTP/1.1\r\nHost: x\r\nConnection: ${connection}\r\n\r\n` };
}

export interface TlsSite {
  readonly threads: IoThreads | null;
  readonly listener: ClientListener;
  readonly side: ServerSide;
  readonly port: number;
  readonly time: FakeTime;
  readonly lines: LogLine[];
  /** Common names of the clients whose HTTP requests were served. */
  readonly served: string[];
  /** Starts serving a site that was opened with `isStarting`. */
  serve(): void;
}

/**
 * Opens a listener that serves HTTP and records each client's common name. Peers do not use
 * gRPC, so gRPC calls fail with Unimplemented.
 */
export async function openSite(
  t: TestContext,
  options: {
    readonly files: Partial<TlsFiles>;
    readonly resolver?: NameResolver;
    readonly protocol?: Partial<TlsProtocol>;
    readonly servesPlain?: boolean;
    readonly name?: "client" | "peer";
    readonly isStarting?: boolean;
    readonly maxConnections?: number;
    readonly extensionRules?: CertificateRules;
  },
): Promise<TlsSite> {
  const time = tlsTime();
  const { logger, lines } = recordingLogger();
  const noNames = (): Promise<never> => Promise.reject(new Error("no such host"));
  const side = await ServerSide.open({
    name: options.name ?? "client",
    files: { ...noFiles, ...options.files },
    protocol: { ...anyProtocol, ...options.protocol },
    logger,
    clock: time,
    timers: time,
    extensionRules: options.extensionRules ?? new CertificateRules(),
    handshakeLimits: { maxPerAddress: MAX_HANDSHAKES_PER_ADDRESS },
    resolver: options.resolver ?? { listed: () => [], reverse: noNames, addresses: noNames },
  });
  const borrowed = threadedTests.has(t) && options.name !== "peer" ? borrowThreads() : null;
  const threads = borrowed?.threads ?? null;
  const listener = new ClientListener({
    threads,
    address: { url: "https://127.0.0.1:0", host: "127.0.0.1", port: 0, path: null },
    maxConnections: options.maxConnections ?? 10_000,
    tls: side,
    servesPlain: options.servesPlain ?? false,
  });
  await listener.listen();
  const { port } = listener;
  if (threads !== null) threadedPorts.add(port);
  const served: string[] = [];
  const http = createServer((request, response) => {
    const socket = request.socket as TLSSocket;
    const isSecure = socket.encrypted === true;
    served.push(clientCommonName(socket) ?? "-");
    response.end(isSecure ? "secure" : "plain");
  });
  const http2 = new Http2Server({
    routes: new GrpcRoutes(),
    onHttpRequest: (call) => {
      served.push(call.peer.tlsCommonName ?? "-");
      call.respond(200, [], Buffer.from(SECURE_BODY));
    },
  });
  const serve = (): void => listener.serve({ http, http2: options.name === "peer" ? null : http2 });
  if (options.isStarting !== true) serve();
  t.after(async () => {
    await listener.close();
    http.closeAllConnections();
    await http2.shutdown(0);
    threadedPorts.delete(port);
    borrowed?.release();
  });
  return { threads, listener, side, port, time, lines, served, serve };
}

export interface Visit {
  /** The response, or the error that closed the connection. */
  readonly response: string;
  readonly alpn: string | false | null;
  readonly certificateSerial: string;
  readonly isResumed: boolean;
}

/** Connects, completes the handshake, sends one request and reads the whole response. */
export function visit(
  port: number,
  options: ConnectionOptions & { readonly request?: string | Uint8Array } = {},
): Promise<Visit> {
  const isDefault = options.request === undefined && options.ALPNProtocols === undefined;
  const { request, ...tls } = { ...requestFor(isDefault ? port : 0, "close"), ...options };
  return new Promise((resolve) => {
    const socket = connect({ host: "127.0.0.1", port, rejectUnauthorized: false, ...tls });
    let text = "";
    let certificateSerial = "";
    let isResumed = false;
    const end = (response: string): void => {
      socket.destroy();
      resolve({ response, alpn: socket.alpnProtocol, certificateSerial, isResumed });
    };
    socket.on("secureConnect", () => {
      certificateSerial = socket.getPeerCertificate().serialNumber;
      isResumed = socket.isSessionReused();
      socket.write(request);
    });
    socket.on("data", (chunk: Buffer) => {
      text += chunk.toString("latin1");
      // An HTTP/2 server sends data first and keeps the connection open.
      if (socket.alpnProtocol !== "h2") return;
      if (!isDefault) end(text);
      else if (text.includes(SECURE_BODY)) end(SECURE_BODY);
    });
    socket.on("error", (error: Error & { code?: string }) => end(error.code ?? error.message));
    socket.on("close", () => end(text));
  });
}

export function closed(socket: Socket): Promise<void> {
  return new Promise((resolve) => {
    if (socket.closed) resolve();
    else socket.once("close", () => resolve());
  });
}
