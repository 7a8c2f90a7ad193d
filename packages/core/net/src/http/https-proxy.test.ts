import assert from "node:assert/strict";
import { test } from "node:test";
import { proxyFor } from "./https-proxy.ts";

test("NO_PROXY exempts names, subdomains, ports and networks", () => {
  for (const [url, NO_PROXY, isProxied] of [
    ["https://s3.example", "", true],
    ["http://s3.example", "", false],
    ["https://localhost", "", false],
    ["https://127.0.0.2", "", false],
    ["https://[::1]", "", false],
    ["https://s3.example", "*", false],
    ["https://s3.example", "other, EXAMPLE", false],
    ["https://s3.example", "*.example", false],
    ["https://s3.example", ".s3.example,3.example", true],
    ["https://s3.example", "s3.example:443", false],
    ["https://s3.example:9000", "s3.example:443", true],
    ["https://192.0.2.7", "192.0.2.0/24", false],
    ["https://192.0.2.7", "192.0.2.8,192.0.2.0/99", true],
  ] as const) {
    const proxy = proxyFor(url, { https_proxy: "proxy.example:3128", NO_PROXY });
    assert.equal(
      proxy?.url,
      isProxied ? "http://proxy.example:3128" : undefined,
      `${url} ${NO_PROXY}`,
    );
  }
});

test("an unusable HTTPS_PROXY is rejected without showing its password", () => {
  assert.throws(() => proxyFor("https://s3.example", { HTTPS_PROXY: "socks5://u:secret@proxy" }), {
    message: "HTTPS_PROXY must have the form http://[USER:PASSWORD@]HOST:PORT",
  });
});
