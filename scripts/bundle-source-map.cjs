// The header of each command bundle. It maps stack traces to source locations for all bundles in
// the same directory. The `caller` field of log lines relies on this mapping too. Each table is
// read on first use.
//
// <name>.code.lines starts with one line of JSON: an array of source names, the first of which is
// empty. Binary rows follow. Each row holds a character offset in the bundle (32 bits, ascending),
// then the source index and line number (16 bits each) of the code that starts at that offset. Both
// are 0 if the code has no source location. The table uses offsets because V8 scans the whole
// script the first time that a line number is requested.
{
  const ROW_BYTES = 8;
  const tables = new Map();
  const readTable = (file) => {
    if (!file?.startsWith(__dirname) || !file.endsWith(".code.cjs")) return null;
    try {
      const bytes = require("node:fs").readFileSync(file.replace(/cjs$/, "lines"));
      const end = bytes.indexOf("\n");
      return { sources: JSON.parse(bytes.toString("utf8", 0, end)), rows: bytes.subarray(end + 1) };
    } catch {
      // Without the table, the trace shows positions in the bundle.
      return null;
    }
  };
  const locationOf = (frame) => {
    const file = frame.getFileName();
    if (!tables.has(file)) tables.set(file, readTable(file));
    if (tables.get(file) === null) return null;
    const { sources, rows } = tables.get(file);
    const position = frame.getPosition();
    let low = 0;
    for (let high = rows.length / ROW_BYTES; high - low > 1;) {
      const middle = (low + high) >>> 1;
      if (rows.readUInt32LE(middle * ROW_BYTES) <= position) low = middle;
      else high = middle;
    }
    const source = sources[rows.readUInt16LE(low * ROW_BYTES + 4)];
    return source ? `${source}:${rows.readUInt16LE(low * ROW_BYTES + 6)}` : null;
  };
  const callOf = (frame) => {
    const name = frame.getFunctionName() || "<anonymous>";
    if (frame.isConstructor()) return `new ${name}`;
    return `${frame.isAsync() ? "async " : ""}${frame.isToplevel() ? "" : `${frame.getTypeName()}.`}${name}`;
  };
  Error.prepareStackTrace = (error, frames) => {
    let text;
    try {
      text = String(error);
    } catch {
      text = "<error that cannot be converted to a string>";
    }
    for (const frame of frames) {
      const location = locationOf(frame);
      text += `\n    at ${location === null ? frame : `${callOf(frame)} (${location})`}`;
    }
    return text;
  };
}
