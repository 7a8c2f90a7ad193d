/**
 * A Patroni node with its own PostgreSQL, coordinated through a member. All files are in
 * one directory. Both programs run as an unprivileged user, since PostgreSQL does not run as root.
 */

import { execFile } from "node:child_process";
import {
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from "node:fs";
import { delimiter, join } from "node:path";
import { promisify } from "node:util";
import { HANG_LIMIT_MS, ServerChild, until } from "@kvorum/testkit";

export interface PatroniPlace {
  readonly name: string;
  /** Parent of the node's directory. Must be traversable by other users. */
  readonly directory: string;
  /** Patroni's section for its store, such as `{ etcd: { host } }`. */
  readonly store: object;
  readonly postgresPort: number;
  readonly restPort: number;
}

const NOBODY = 65_534;
const DEBIAN_ROOT = "/usr/lib/postgresql";
const CLUSTER = "people";
const NEEDED = ["initdb", "pg_basebackup", "pg_ctl", "postgres", "psql"];
const run = promisify(execFile);

/**
 * Returns the directory of PostgreSQL's binaries, in Debian's location or on PATH, or null if there
 * is none.
 */
export function postgresPrograms(): string | null {
  const versions = existsSync(DEBIAN_ROOT) ? readdirSync(DEBIAN_ROOT) : [];
  const places = [
    ...versions.map((version) => join(DEBIAN_ROOT, version, "bin")),
    ...(process.env["PATH"] ?? "").split(delimiter),
  ];
  return places.find((place) => NEEDED.every((name) => existsSync(join(place, name)))) ?? null;
}

export class PatroniNode {
  readonly name: string;
  readonly #place: PatroniPlace;
  readonly #directory: string;
  readonly #config: string;
  readonly #patroni: ServerChild;

  constructor(place: PatroniPlace) {
    this.name = place.name;
    this.#place = place;
    this.#directory = join(place.directory, place.name);
    this.#config = join(this.#directory, "patroni.yml");
    mkdirSync(this.#directory);
    if (isRoot()) chownSync(this.#directory, NOBODY, NOBODY);
    // JSON is valid YAML.
    writeFileSync(this.#config, JSON.stringify(this.#settings()));
    this.#patroni = new ServerChild(join(place.directory, `${place.name}.log`));
  }

  /** The output of Patroni and PostgreSQL. Empty before the first start. */
  get output(): string {
    return existsSync(this.#patroni.logPath) ? this.#patroni.output : "";
  }

  start(): void {
    const user = ["setpriv", "--reuid", `${NOBODY}`, "--regid", `${NOBODY}`, "--clear-groups"];
    this.#patroni.start([
      ...(isRoot() ? user : []),
      "env",
      `HOME=${this.#directory}`,
      "patroni",
      this.#config,
    ]);
  }

  /** Kills Patroni and PostgreSQL without notifying the cluster. */
  async kill(): Promise<void> {
    await this.#patroni.kill();
    const pidFile = join(this.#directory, "data/postmaster.pid");
    if (!existsSync(pidFile)) return;
    // SIGQUIT is PostgreSQL's immediate shutdown. SIGKILL would leak its shared memory.
    signal(Number(readFileSync(pidFile, "utf8").split("\n")[0]), "SIGQUIT");
    await until(async () => !existsSync(pidFile), {
      limitMs: HANG_LIMIT_MS,
      what: `${this.name}'s PostgreSQL ends`,
    });
  }

  /** Whether Patroni reports that its PostgreSQL is running in `role`. */
  async is(role: "primary" | "replica"): Promise<boolean> {
    const url = `http://127.0.0.1:${this.#place.restPort}/${role}`;
    return await fetch(url).then(
      ({ status }) => status === 200,
      () => false,
    );
  }

  /**
   * Runs `statement` with psql and returns the output, or null if it fails or PostgreSQL is not
   * listening.
   */
  async sql(statement: string): Promise<string | null> {
    const target = ["-h", "127.0.0.1", "-p", `${this.#place.postgresPort}`, "-U", "postgres"];
    const program = join(postgresPrograms()!, "psql");
    return await run(program, [...target, "-XqtAc", statement]).then(
      ({ stdout }) => stdout.trim(),
      () => null,
    );
  }

  /** @throws Error with the output of patronictl if it fails. */
  async patronictl(...words: readonly string[]): Promise<string> {
    return (await run("patronictl", ["-c", this.#config, ...words])).stdout;
  }

  async switchoverTo({ name }: PatroniNode): Promise<void> {
    await this.patronictl("switchover", CLUSTER, "--candidate", name, "--force");
  }

  #settings(): object {
    const { name, store, postgresPort, restPort } = this.#place;
    const restAddress = `127.0.0.1:${restPort}`;
    const postgresAddress = `127.0.0.1:${postgresPort}`;
    return {
      scope: CLUSTER,
      name,
      ...store,
      restapi: { listen: restAddress, connect_address: restAddress },
      bootstrap: {
        // The minimum values that Patroni accepts.
        dcs: { ttl: 20, loop_wait: 1, retry_timeout: 3 },
        initdb: [{ encoding: "UTF8" }, { locale: "C" }, "no-sync"],
      },
      postgresql: {
        listen: postgresAddress,
        connect_address: postgresAddress,
        bin_dir: postgresPrograms(),
        data_dir: join(this.#directory, "data"),
        pgpass: join(this.#directory, "pgpass"),
        authentication: {
          superuser: { username: "postgres" },
          replication: { username: "replicator" },
        },
        pg_hba: ["host all all 127.0.0.1/32 trust", "host replication all 127.0.0.1/32 trust"],
        parameters: { unix_socket_directories: "", fsync: "off" },
      },
    };
  }
}

function isRoot(): boolean {
  return process.getuid?.() === 0;
}

function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}
