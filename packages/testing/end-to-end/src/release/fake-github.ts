/** The part of GitHub's API that `gh release` uses, for one release. It listens on a Unix socket. */

import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import { buffer } from "node:stream/consumers";

/** `gh` sends the requests for this address to the socket in its `http_unix_socket` setting. */
export const REPOSITORY = "https://localhost/owner/repository";
const RELEASES = "/api/v3/repos/owner/repository/releases";
const RELEASE_URL = `https://localhost${RELEASES}/1`;

interface Asset {
  /** GitHub leaves a failed upload in the state "starter". */
  state: "starter" | "uploaded";
  content: Buffer;
}

type Response = readonly [status: number, body: object];
const NOT_FOUND: Response = [404, { message: "Not Found" }];

export class FakeGitHub {
  release: { tag_name: string; name: string; body: string; draft: boolean } | null = null;
  readonly assets = new Map<string, Asset>();
  /** The number of requests that changed something. */
  writes = 0;
  readonly #server = createServer((request, response) => {
    this.#handle(request).then(
      ([status, body]) => {
        response.writeHead(status, { "content-type": "application/json" });
        response.end(Buffer.isBuffer(body) ? body : JSON.stringify(body));
      },
      (error: Error) => response.destroy(error),
    );
  });

  async listen(socket: string): Promise<void> {
    await once(this.#server.listen(socket), "listening");
  }

  close(): void {
    this.#server.close();
  }

  async #handle(request: IncomingMessage): Promise<Response> {
    const { pathname, searchParams } = new URL(request.url!, REPOSITORY);
    const content = await buffer(request);
    if (pathname === "/api/graphql") {
      const release = this.release && { databaseId: 1, isDraft: this.release.draft };
      const repository = content.includes("ref(") ? { ref: { id: "tag" } } : { release };
      return [200, { data: { repository } }];
    }
    if (request.method !== "GET") this.writes++;
    const [path, name = ""] = pathname.slice(RELEASES.length).split("/assets/");
    switch (`${request.method} ${path}${name === "" ? "" : "/assets/NAME"}`) {
      case "POST ":
        if (this.release !== null) return [422, { message: "already_exists" }];
        this.release = JSON.parse(String(content));
        return this.#describe();
      case "PATCH /1":
        Object.assign(this.release!, JSON.parse(String(content)));
        return this.#describe();
      case "GET /1":
        return this.#describe();
      case `GET /tags/${this.release?.tag_name}`:
        return this.release!.draft ? NOT_FOUND : this.#describe();
      case "POST /1/assets":
        if (this.assets.has(searchParams.get("name")!)) return [422, { message: "already_exists" }];
        this.assets.set(searchParams.get("name")!, { state: "uploaded", content });
        return [201, {}];
      case "GET /1/assets/NAME":
        return [200, this.assets.get(name)!.content];
      case "DELETE /1/assets/NAME":
        this.assets.delete(name);
        return [204, {}];
      default:
        return NOT_FOUND;
    }
  }

  #describe(): Response {
    const assets = [...this.assets].map(([name, { state }]) => {
      return { name, state, url: `${RELEASE_URL}/assets/${name}` };
    });
    const urls = { url: RELEASE_URL, upload_url: `${RELEASE_URL}/assets{?name,label}` };
    return [200, { ...this.release, ...urls, id: 1, assets }];
  }
}
