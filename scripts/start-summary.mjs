// The output of `npm start` in a terminal: the member's warnings and errors, and a few plain lines once it is ready.

import { createInterface } from "node:readline";

/** The console's address is logged just after the member is ready. */
const SETTLE_MS = 200;

/** Whether the user has chosen how the member logs. */
export const choosesLogging = (args, env) =>
  args.some((word) => /^--?(log-|logger|config-file)/.test(word)) ||
  Object.keys(env).some((name) => /^ETCD_(LOG|CONFIG_FILE)/.test(name));

/** Reads the member's log from `input`, and passes the text to show to `write`. */
export function summarizeLog(input, write, etcdctl) {
  let endpoint;
  let consoleUrl;
  const ready = () => {
    const isDefault = /^http:\/\/(localhost|127\.0\.0\.1|\[::1\]|0\.0\.0\.0):2379$/.test(endpoint);
    write(
      [
        "",
        `Kvorum is ready at ${endpoint}. Press Ctrl-C to stop it.`,
        ...(consoleUrl === undefined ? [] : [`Console: ${consoleUrl}`]),
        `Try:     ${etcdctl}${isDefault ? "" : ` --endpoints=${endpoint}`} put greeting hello`,
        "",
      ].join("\n"),
    );
  };
  createInterface({ input }).on("line", (line) => {
    if (!line.startsWith('{"level":"info"')) return write(`${line}\n`);
    const { msg, address, traffic, url } = JSON.parse(line);
    if (msg.startsWith("serving client traffic") && traffic !== "http")
      endpoint ??= `${msg.includes(" securely") ? "https" : "http"}://${address}`;
    else if (msg === "serving the web console") consoleUrl ??= url;
    else if (msg === "ready to serve client requests") setTimeout(ready, SETTLE_MS).unref();
  });
}
