/**
 * Acts as a service manager: receives datagrams on a Unix socket, along with the sender's PID as
 * reported by the kernel. Uses Python because Node.js has no API for this.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface, type Interface } from "node:readline";

const SCRIPT = `
import json, socket, struct, sys
path = sys.argv[1]
receiver = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
receiver.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
receiver.bind("\\0" + path[1:] if path.startswith("@") else path)
print("{}", flush=True)
while True:
    text, extra, _, _ = receiver.recvmsg(1 << 20, 1000)
    pids = [struct.unpack("iii", data)[0] for _, kind, data in extra if kind == 2]
    print(json.dumps({"pid": pids[0], "text": text.decode()}), flush=True)
`;

export interface ReceivedDatagram {
  readonly pid: number;
  readonly text: string;
}

export class DatagramReceiver {
  readonly #child: ChildProcess;
  readonly #lines: AsyncIterator<string>;
  readonly #reader: Interface;

  private constructor(child: ChildProcess) {
    this.#child = child;
    this.#reader = createInterface({ input: child.stdout! });
    this.#lines = this.#reader[Symbol.asyncIterator]();
  }

  /** Resolves once the socket at `path` is bound. A leading `@` denotes an abstract socket. */
  static async listen(path: string): Promise<DatagramReceiver> {
    const child = spawn("python3", ["-c", SCRIPT, path], { stdio: ["ignore", "pipe", "inherit"] });
    const receiver = new DatagramReceiver(child);
    await receiver.#line();
    return receiver;
  }

  /** Returns the next datagram in arrival order. */
  async next(): Promise<ReceivedDatagram> {
    return JSON.parse(await this.#line()) as ReceivedDatagram;
  }

  async close(): Promise<void> {
    this.#reader.close();
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    this.#child.kill("SIGKILL");
    await once(this.#child, "exit");
  }

  async #line(): Promise<string> {
    const { value, done } = await this.#lines.next();
    if (done === true) throw new Error("the receiver of datagrams has ended");
    return value;
  }
}
