import assert from "node:assert/strict";
import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { Authority } from "../tls/testing/authority.ts";
import {
  openSite,
  temporaryDirectory,
  testInBothModes,
  visit,
  writePair,
} from "../tls/testing/tls-fixture.ts";

for (const servesPlain of [false, true]) {
  testInBothModes(
    `a starting ${servesPlain ? "mixed" : "TLS"} listener responds to probes and holds other requests`,
    async (t) => {
      const issued = await (await Authority.create()).issue({ commonName: "server" });
      const files = writePair(temporaryDirectory(t), "server", issued);
      const { listener, port, serve, served } = await openSite(t, {
        files,
        servesPlain,
        isStarting: true,
      });
      const probe = async (path: string): Promise<string> => {
        const request = `GET ${path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n`;
        return (await visit(port, { request, ALPNProtocols: ["h2", "http/1.1"] })).response;
      };
      const url = `http://127.0.0.1:${port}`;
      const secure = probe("/version");
      const plain = servesPlain ? fetch(`${url}/version`) : null;
      const settings = [url.replace("http", "https"), ...(servesPlain ? [url] : [])].map(
        async (one) => {
          const session = connectHttp2(one, { rejectUnauthorized: false });
          await once(session, "remoteSettings").finally(() => session.destroy());
        },
      );
      listener.serveProbes();
      assert.match(await probe("/livez"), /^HTTP.1.1 200 .*ok\n$/s);
      assert.match(await probe("/readyz?verbose"), /^HTTP.1.1 503 /);
      if (servesPlain) assert.equal(await (await fetch(`${url}/livez`)).text(), "ok\n");
      assert.deepEqual(served, []);
      serve();
      assert.match(await secure, /secure$/);
      if (plain !== null) assert.equal(await (await plain).text(), "plain");
      await Promise.all(settings);
    },
  );
}
