// Creates watchers until the member has rejected REJECTED of them for lack of memory, and prints how
// many it accepted. Fails if the connection breaks.

const { connect } = require("node:http2");

const BATCH = 2000;
const REJECTED = 20_000;
const MAX_WATCHERS = 1_000_000;

const session = connect("http://127.0.0.1:2379");
let accepted = 0;
let rejected = 0;

/** A gRPC frame with a WatchRequest that creates a watcher of one key. */
function createRequest(id) {
  const key = String(id).padStart(60, "k");
  return `\0\0\0\0\x40\x0a\x3e\x0a\x3c${key}`;
}

function sendBatch() {
  const first = accepted + rejected;
  if (rejected >= REJECTED || first >= MAX_WATCHERS) {
    console.log(`accepted ${accepted}, rejected ${rejected}`);
    process.exit(rejected >= REJECTED ? 0 : 1);
  }
  stream.write(Array.from({ length: BATCH }, (_, i) => createRequest(first + i)).join(""));
}

const stream = session.request({
  ":method": "POST",
  ":path": "/etcdserverpb.Watch/Watch",
  "content-type": "application/grpc",
});
let received = Buffer.alloc(0);
stream.on("data", (chunk) => {
  received = Buffer.concat([received, chunk]);
  while (received.length >= 5 && received.length >= 5 + received.readUInt32BE(1)) {
    const end = 5 + received.readUInt32BE(1);
    if (received.subarray(5, end).includes("memory limit exceeded")) rejected++;
    else accepted++;
    received = received.subarray(end);
    if ((accepted + rejected) % BATCH === 0) sendBatch();
  }
});
stream.on("end", () => {
  throw new Error(`the stream closed after ${accepted} watchers`);
});
sendBatch();
