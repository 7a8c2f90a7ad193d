/**
 * Rotates through a peer's URLs. Each URL is used until it fails. All connections to the peer share
 * one rotation.
 */

export interface PeerUrl {
  /** The URL as configured. */
  readonly text: string;
  readonly isTls: boolean;
  /** Host and port, or the path of a socket. */
  readonly target: { readonly host: string; readonly port: number } | { readonly path: string };
  /** For the Host header. */
  readonly authority: string;
}

/**
 * Parses a peer URL. Returns null if the URL has no address, or if its scheme is not http, https,
 * unix or unixs.
 */
export function parsePeerUrl(text: string): PeerUrl | null {
  const socket = /^unix(s?):\/\/([^\0-\x20\x7f]+)$/.exec(text);
  if (socket !== null) {
    const target = { path: socket[2]! };
    return { text, isTls: socket[1] === "s", target, authority: "localhost" };
  }
  if (!/^https?:\/\/[^\0-\x20\x7f]+$/.test(text) || !URL.canParse(text)) return null;
  const url = new URL(text);
  if (url.hostname === "" || url.username !== "" || url.password !== "") return null;
  const isTls = url.protocol === "https:";
  const host = url.hostname.replace(/^\[|\]$/g, "");
  const port = url.port === "" ? (isTls ? 443 : 80) : Number(url.port);
  if (port === 0) return null;
  return { text, isTls, target: { host, port }, authority: url.host };
}

export class UrlRotation {
  #urls: readonly PeerUrl[];
  #next = 0;

  constructor(urls: readonly PeerUrl[]) {
    this.#urls = urls;
  }

  replace(urls: readonly PeerUrl[]): void {
    this.#urls = urls;
    this.#next = 0;
  }

  /** Returns the current URL, or null if there is none. */
  pick(): PeerUrl | null {
    return this.#urls[this.#next] ?? null;
  }

  /**
   * Advances to the next URL, unless an earlier failure has already moved the rotation past `url`.
   */
  failed(url: PeerUrl): void {
    if (this.#urls[this.#next] === url) this.#next = (this.#next + 1) % this.#urls.length;
  }

  texts(): string[] {
    return this.#urls.map((url) => url.text);
  }
}
