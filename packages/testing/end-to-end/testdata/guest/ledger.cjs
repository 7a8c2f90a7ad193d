// `write PREFIX` puts keys forever and prints each acknowledged one. `read PREFIX` prints the stored
// keys in the same format: the key, its revision and a digest of its value.

const { hash, randomBytes } = require("node:crypto");
const { once } = require("node:events");
const http = require("node:http");
const { text } = require("node:stream/consumers");

const [mode, prefix] = process.argv.slice(2);
const print = (key, revision, value) => console.log(key, revision, hash("md5", value));

// fetch() opens further connections during the load. A member closes a new connection that is silent
// for 10 s, and an emulated guest can stall for that long. So each writer keeps one connection.
const agent = new http.Agent({ keepAlive: true, maxSockets: 4 });

async function call(method, request) {
  const url = `http://127.0.0.1:2379/v3/kv/${method}`;
  const sent = http.request(url, { method: "POST", agent }).end(JSON.stringify(request));
  const [response] = await once(sent, "response");
  const body = await text(response);
  if (response.statusCode !== 200) throw new Error(body);
  return JSON.parse(body);
}

async function write(writer) {
  for (let i = 0; ; i++) {
    const key = `${prefix}${writer}-${i}`;
    const value = randomBytes(1 + ((i * 997) % 9000)).toString("base64");
    const { header } = await call("put", { key: btoa(key), value });
    print(key, header.revision, value);
  }
}

async function read() {
  const { kvs = [] } = await call("range", { key: btoa(prefix), range_end: btoa(`${prefix}~`) });
  for (const kv of kvs) print(atob(kv.key), kv.mod_revision, kv.value);
}

if (mode === "read") void read();
else for (let writer = 0; writer < 4; writer++) void write(writer);
