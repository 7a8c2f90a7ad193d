/** A SeaweedFS S3 server on loopback, with one bucket. */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts, TemporaryDirectory } from "@kvorum/testkit";
import { DEFAULT_S3_SETTINGS, type S3Settings } from "../destination/location.ts";
import { S3Client, S3Error } from "../destination/s3-client.ts";

const SERVICES = ["s3", "master", "volume", "filer"];

export class Seaweed {
  readonly bucket = "backups";
  readonly settings: S3Settings;
  readonly #directory = TemporaryDirectory.create({ name: "seaweed" });
  readonly #ports: readonly number[];
  #child: ChildProcess | null = null;

  static async start(): Promise<Seaweed> {
    const server = new Seaweed(await freePorts(2 * SERVICES.length));
    try {
      await server.start();
      return server;
    } catch (error) {
      await server[Symbol.asyncDispose]();
      throw error;
    }
  }

  private constructor(ports: readonly number[]) {
    this.#ports = ports;
    const credentialsFile = this.#path("credentials");
    writeFileSync(
      credentialsFile,
      "[default]\naws_access_key_id=test\naws_secret_access_key=secret\n",
    );
    const credentials = [{ accessKey: "test", secretKey: "secret" }];
    const identities = [{ name: "test", credentials, actions: ["Admin", "Read", "Write", "List"] }];
    writeFileSync(this.#path("s3.json"), JSON.stringify({ identities }));
    const endpoint = `http://127.0.0.1:${ports[0]}`;
    this.settings = { ...DEFAULT_S3_SETTINGS, endpoint, credentialsFile, isPathStyle: true };
  }

  /** The flags for both a member and `kvorum backup`. */
  get flags(): string[] {
    const { endpoint, credentialsFile } = this.settings;
    return [`--backup-s3-endpoint=${endpoint}`, `--backup-s3-credentials-file=${credentialsFile}`];
  }

  /** Resolves when the bucket accepts writes. */
  async start(): Promise<void> {
    const log = openSync(this.#path("log"), "a");
    const child = spawn(
      "weed",
      [
        "-logtostderr=true",
        "server",
        "-s3",
        "-ip=127.0.0.1",
        "-ip.bind=127.0.0.1",
        "-master.telemetry=false",

        `-dir=${this.#directory.path}`,
        `-s3.config=${this.#path("s3.json")}`,
        "-s3.port.iceberg=0",

        `-s3.localSocket=${this.#path("s3.sock")}`,
        `-filer.localSocket=${this.#path("filer.sock")}`,
        "-master.volumeSizeLimitMB=256",
        "-volume.max=32",
        "-volume.minFreeSpace=1MiB",
        "-master.electionTimeout=1s",
        "-volume.preStopSeconds=0",
        ...SERVICES.flatMap((service, i) => [
          `-${service}.port=${this.#ports[2 * i]}`,
          `-${service}.port.grpc=${this.#ports[2 * i + 1]}`,
        ]),
      ],
      { cwd: this.#directory.path, stdio: ["ignore", log, log] },
    );
    this.#child = child;
    process.once("exit", () => child.kill("SIGKILL"));
    const client = await S3Client.open(this.bucket, this.settings, {});
    try {
      while (!(await acceptsWrites(client))) {
        if (child.exitCode !== null)
          throw new Error(readFileSync(this.#path("log"), "utf8").slice(-3000));
        await sleep(100);
      }
    } finally {
      client.close();
    }
  }

  async kill(): Promise<void> {
    const child = this.#child;
    if (child === null || child.exitCode !== null || child.signalCode !== null) return;
    child.kill("SIGKILL");
    await once(child, "exit");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    this.#directory.remove();
  }

  #path(name: string): string {
    return join(this.#directory.path, name);
  }
}

async function acceptsWrites(client: S3Client): Promise<boolean> {
  try {
    await client.send({ method: "PUT", key: "probe", body: Buffer.alloc(4096) });
    return true;
  } catch (error) {
    if (error instanceof S3Error && error.code === "NoSuchBucket") {
      await client.send({ method: "PUT", key: "", body: Buffer.alloc(0) });
    }
    return false;
  }
}
