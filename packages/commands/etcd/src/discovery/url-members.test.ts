import assert from "node:assert/strict";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { systemClock } from "@kvorum/http2";
import type { ServerConfig } from "@kvorum/server";
import { Logger } from "@kvorum/telemetry";
import { clusterByUrl } from "./url-members.ts";

const log = Logger.create({ level: "fatal", format: "json", sinks: [], clock: systemClock });

test("credentials in a discovery URL are sent as Basic authentication", async () => {
  const initialMember = { key: "/t/1", value: "a=http://a:2380", createdIndex: 2 };
  const service = createServer(({ url, headers }, response) => {
    const isKnown = headers.authorization === `Basic ${btoa("ann:secret")}`;
    response.statusCode = isKnown ? 200 : 401;
    const isSize = url?.endsWith("/_config/size") === true;
    const node = isSize
      ? { key: "/t/_config/size", value: "1" }
      : { key: "/t", nodes: [initialMember] };
    response.end(isKnown ? JSON.stringify({ node }) : "{}");
  });
  await new Promise<void>((resolve) => service.listen(0, "127.0.0.1", resolve));
  try {
    const { port } = service.address() as AddressInfo;
    const config = {
      name: "p",
      initialAdvertisePeerUrls: [{ text: "http://p:2380" }],
      discovery: { url: `http://ann:secret@127.0.0.1:${port}/v2/keys/t`, httpProxy: "" },
    } as unknown as ServerConfig;
    assert.equal(await clusterByUrl(config, log), "a=http://a:2380");
  } finally {
    service.closeAllConnections();
    service.close();
  }
});
