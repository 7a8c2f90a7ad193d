/**
 * `Server.listen` loads `node:cluster`, and with it `child_process`, `dgram` and `dns`: a twentieth of a
 * member's start. An address needs none of them, and `localhost` only the last.
 */

import { lookup } from "node:dns";
import { isIP, type Server } from "node:net";

interface Target {
  readonly host: string;
  readonly port: number;
  readonly backlog: number;
}

/** What `listen` ends in; not in Node's types. */
interface Binding {
  _listen2?: (address: string, port: number, family: number, backlog: number) => void;
}

/** Ends in the server's `listening` or `error`, as `listen` does, to which all else is left. */
export function listenQuickly(server: Server, target: Target): void {
  const { host, port, backlog } = target;
  const bind = (server as Binding)._listen2?.bind(server);
  if (bind !== undefined && isIP(host) !== 0) bind(host, port, isIP(host), backlog);
  else if (bind !== undefined && host === "localhost") {
    lookup(host, (error, address, family) => {
      if (error === null) bind(address, port, family, backlog);
      else server.emit("error", error);
    });
  } else server.listen(target);
}
