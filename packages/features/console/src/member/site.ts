/** Serves the files that scripts/bundle-console.mjs builds. They are public, and contain no data. */

import { randomBytes } from "node:crypto";
import { readdir, readFile } from "node:fs/promises";
import { extname } from "node:path";
import { gunzipSync } from "node:zlib";
import type { HttpExchange } from "@kvorum/server/extension";

/** The dist/console directory, relative to either a bundle or this source file. */
const FOLDER = new URL(
  import.meta.url.endsWith(".cjs") ? "./console/" : "../../../../../dist/console/",
  import.meta.url,
);

const CONTENT_TYPES: { readonly [extension: string]: string } = {
  ".css": "text/css; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".svg": "image/svg+xml",
};

/** The nonce allows the style element that CodeMirror creates. */
const policy = (nonce: string): string =>
  [
    "default-src 'none'",
    "script-src 'self'",
    `style-src 'self' 'nonce-${nonce}'`,
    "img-src 'self'",
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
  ].join("; ");

interface Asset {
  readonly gzipped: Buffer;
  plain?: Buffer;
}

export class Site {
  readonly #page: string;
  /** Assets are served only from this map, so a request path never reaches the file system. */
  readonly #assets: ReadonlyMap<string, Asset>;

  private constructor(page: string, assets: ReadonlyMap<string, Asset>) {
    this.#page = page;
    this.#assets = assets;
  }

  static async load(): Promise<Site> {
    const read = (name: string) => readFile(new URL(name, FOLDER));
    const assets = new Map<string, Asset>();
    for (const file of await readdir(FOLDER)) {
      const name = file.replace(/\.gz$/, "");
      if (extname(name) in CONTENT_TYPES)
        assets.set(`assets/${name}`, { gzipped: await read(file) });
    }
    return new Site(gunzipSync(await read("index.html.gz")).toString(), assets);
  }

  /** @param path - relative to /console/. */
  serve(exchange: HttpExchange, path: string): void {
    exchange.setHeader("X-Content-Type-Options", "nosniff");
    exchange.setHeader("Cross-Origin-Resource-Policy", "same-origin");
    const asset = this.#assets.get(path);
    if (exchange.method !== "GET" && exchange.method !== "HEAD") {
      exchange.setHeader("Allow", "GET, HEAD");
      fail(exchange, 405, "method not allowed");
    } else if (asset !== undefined) {
      serveAsset(exchange, path, asset);
    } else if (/^[\w-]*$/.test(path)) {
      this.#servePage(exchange);
    } else {
      fail(exchange, 404, "404 page not found");
    }
  }

  /** Every page has the same document, and the browser does the routing. */
  #servePage(exchange: HttpExchange): void {
    const nonce = randomBytes(16).toString("base64");
    exchange.setHeader("Content-Type", "text/html; charset=utf-8");
    exchange.setHeader("Content-Security-Policy", policy(nonce));
    exchange.setHeader("Cache-Control", "no-store");
    // URLs contain key names.
    exchange.setHeader("Referrer-Policy", "same-origin");
    exchange.respond(200, this.#page.replace("%NONCE%", nonce));
  }
}

function serveAsset(exchange: HttpExchange, path: string, asset: Asset): void {
  exchange.setHeader("Content-Type", CONTENT_TYPES[extname(path)]!);
  exchange.setHeader("Cache-Control", "public, max-age=31536000, immutable");
  exchange.setHeader("Vary", "Accept-Encoding");
  if (/\bgzip\b(?!\s*;\s*q=0(?:\.0*)?\s*(?:,|$))/i.test(exchange.header("accept-encoding") ?? "")) {
    exchange.setHeader("Content-Encoding", "gzip");
    exchange.respond(200, asset.gzipped);
  } else {
    asset.plain ??= gunzipSync(asset.gzipped);
    exchange.respond(200, asset.plain);
  }
}

function fail(exchange: HttpExchange, status: number, message: string): void {
  exchange.setHeader("Content-Type", "text/plain; charset=utf-8");
  exchange.respond(status, `${message}\n`);
}
