/** A Debian guest under QEMU's software emulation. It can reach only one other guest, and runs scripts over a serial port. */

import { type ChildProcessWithoutNullStreams, execFileSync, spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { boundToThisProcess, until } from "@kvorum/base/testing";
import { DONE_MARKER, type GuestImage } from "./guest-image.ts";

/** Long enough for emulation on a busy host. */
const STEP_LIMIT_MS = 30 * 60_000;
const DONE = new RegExp(`${DONE_MARKER}(\\d+)\\n$`);

export class Guest {
  readonly #argv: readonly string[];
  readonly #consoleLog: string;
  #qemu: ChildProcessWithoutNullStreams | null = null;
  #output = "";

  /**
   * @param work - receives the guest's disk and console log
   * @param payload - a file that the guest sees as /dev/vda
   * @param index - guest 1 has a network link to guest 0, which must be running when it boots
   */
  constructor(image: GuestImage, work: string, payload: string, index: 0 | 1) {
    const disk = join(work, `disk-${index}`);
    execFileSync("cp", ["--sparse=always", image.disk, disk]);
    this.#consoleLog = join(work, `console-${index}.log`);
    this.#argv = [
      ..."qemu-system-x86_64 -accel tcg -cpu Nehalem -smp 1 -m 3072".split(" "),
      ..."-nodefaults -display none -no-reboot -device virtio-rng-pci".split(" "),
      ...["-kernel", image.kernel],
      ...[
        "-append",
        "root=/dev/nvme0n1 rootwait rw console=ttyS0 quiet panic=-1 mitigations=off no_timer_check net.ifnames=0 systemd.service_watchdogs=0",
      ],
      ...["-drive", `file=${disk},format=raw,if=none,id=root,cache=unsafe`],
      ...["-device", "nvme,drive=root,serial=root"],
      ...["-drive", `file=${payload},format=raw,if=virtio,readonly=on`],
      ...[
        "-netdev",
        `stream,id=link,server=${index === 0 ? "on" : "off"},addr.type=unix,addr.path=${join(work, "link")}`,
      ],
      ...["-device", `virtio-net-pci,netdev=link,romfile=,mac=52:54:00:00:00:1${index}`],
      ...["-serial", `file:${this.#consoleLog}`, "-serial", "stdio"],
    ];
  }

  /** The output of the current script so far. */
  get output(): string {
    return this.#output;
  }

  async boot(): Promise<void> {
    const [program, ...args] = boundToThisProcess(this.#argv);
    const record = (text: unknown) => {
      this.#output += String(text);
    };
    this.#output = "";
    this.#qemu = spawn(program, args).on("close", () => {
      this.#qemu = null;
    });
    this.#qemu.stdin.on("error", record);
    this.#qemu.stdout.on("data", record);
    this.#qemu.stderr.on("data", record);
    await this.#waitFor("the boot", () => DONE.test(this.#output));
  }

  /** Runs a Bash script as root and returns its output. Rejects if any of its commands fails. */
  async run(script: string): Promise<string> {
    this.#send(script);
    await this.#waitFor(script, () => DONE.test(this.#output));
    if (DONE.exec(this.#output)?.[1] !== "0") throw new Error(`${script}\n${this.#output}`);
    return this.#output.replace(DONE, "").trim();
  }

  /** Starts a script that must keep running, and waits for `lines` lines of output. */
  async start(script: string, lines: number): Promise<void> {
    this.#send(script);
    await this.#waitFor(script, () => {
      if (DONE.test(this.#output)) throw new Error(`${script} exited:\n${this.#output}`);
      return this.#output.split("\n").length > lines;
    });
  }

  async reboot(): Promise<void> {
    this.#send("systemctl reboot");
    await this.#waitFor("the shutdown", () => this.#qemu === null);
    await this.boot();
  }

  /** Loses the guest's page cache. Writes that reached the emulated disk are kept. */
  async cutPower(): Promise<void> {
    this.#qemu?.kill("SIGKILL");
    await this.#waitFor("the exit of QEMU", () => this.#qemu === null);
  }

  #send(script: string): void {
    this.#output = "";
    this.#qemu?.stdin.write(`${Buffer.from(script).toString("base64")}\n`);
  }

  async #waitFor(what: string, condition: () => boolean): Promise<void> {
    try {
      await until(() => condition() || this.#qemu === null, { what, limitMs: STEP_LIMIT_MS });
      if (!condition()) throw new Error(`QEMU exited during ${what}`);
    } catch (cause) {
      const log = readFileSync(this.#consoleLog, { encoding: "utf8", flag: "a+" });
      throw new Error(`${cause}\n${this.#output}\n${log.slice(-3000)}`, { cause });
    }
  }
}
