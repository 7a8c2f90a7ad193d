/** Starts a Kvorum member or a Consul server with a data directory, and calls its HTTP API and DNS. */

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts, startConsul, until } from "@kvorum/testkit";
import { encode, type Question } from "dns-packet";
import { bodyOf, type Http } from "./http-client.ts";
import { list } from "./loops.ts";
import type { Side } from "./side.ts";

/** By default, Consul responds with three DNS records, and Kvorum with as many as fit. */
const CONSUL_SETTINGS =
  "performance { raft_multiplier = 1 } limits { http_max_conns_per_client = 20000 } dns_config { udp_answer_limit = 64 }";

export class ConsulClient {
  readonly http: Http;
  readonly #dnsPort: number;

  static async start(side: Side): Promise<ConsulClient> {
    if (side.isKvorum) {
      const [port, dnsPort] = await freePorts(2);
      const urls = [
        `--listen-consul-urls=http://127.0.0.1:${port}`,
        `--listen-dns-urls=dns://127.0.0.1:${dnsPort}`,
      ];
      const { grpc } = await side.serve([...urls, "--dns-domain=consul", "--enable-catalog"]);
      await until(async () => (await grpc.count("kvorum/catalog/checkers/")) > 0);
      return new ConsulClient(side.http(port!), dnsPort!);
    }
    const { process, url, dnsPort } = await startConsul(
      [`-hcl=${CONSUL_SETTINGS}`],
      side.path("consul"),
    );
    side.site.onDispose(() => process.stop());
    side.measuredPid = process.pid;
    return new ConsulClient(side.http(Number(new URL(url).port)), dnsPort);
  }

  private constructor(http: Http, dnsPort: number) {
    this.http = http;
    this.#dnsPort = dnsPort;
  }

  put(path: string, body?: string | object): Promise<Buffer> {
    return this.http.send("PUT", `/v1/${path}`, body);
  }

  read(path: string, leastBytes: number): Promise<void> {
    return this.http.read(`/v1/${path}`, leastBytes);
  }

  /** Registers an instance with one check on a dedicated node. */
  register(name: string, index: number, Port = 8080): Promise<Buffer> {
    const host = index + 1;
    return this.put("catalog/register", {
      Node: `${name}-${index}`,
      Address: `10.${(host >> 16) & 255}.${(host >> 8) & 255}.${host & 255}`,
      Service: {
        ID: name,
        Service: name,
        Port,
        Tags: ["http", `zone-${index % 3}`],
        Meta: { version: "1.2.3" },
      },
      Check: { CheckID: "alive", Name: "alive", ServiceID: name, Status: "passing" },
    });
  }

  /** Opens `count` blocking queries, calls `change`, and waits until each query has returned it. */
  async wake(
    count: number,
    pathOf: (index: number) => string,
    change: () => Promise<unknown>,
  ): Promise<void> {
    const indexOf = async (path: string): Promise<number> => {
      const response = await this.http.open("GET", `/v1/${path}`);
      await bodyOf(response);
      return Number(response.headers["x-consul-index"]);
    };
    const indexes = new Map<string, number>();
    for (const path of new Set(list(count, pathOf))) indexes.set(path, await indexOf(path));
    const queries = list(count, async (i) => {
      const index = indexes.get(pathOf(i))!;
      while ((await indexOf(`${pathOf(i)}?index=${index}&wait=50s`)) <= index);
    });
    await sleep(100 + count / 2);
    await Promise.all([change(), ...queries]);
  }

  /** Sends `count` DNS queries over UDP, one at a time. Each response must have a record. */
  async resolve(count: number, question: (index: number) => Question): Promise<void> {
    await using socket = createSocket("udp4");
    for (let i = 0; i < count; i++) {
      socket.send(
        encode({ type: "query", id: i % 65_536, questions: [question(i)] }),
        this.#dnsPort,
        "127.0.0.1",
      );
      const [response] = (await once(socket, "message")) as [Buffer];
      if (response.readUInt16BE(6) === 0) throw new Error(`no record for ${question(i).name}`);
    }
  }
}
