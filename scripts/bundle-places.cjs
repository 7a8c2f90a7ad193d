// The head of each bundle: gives stack traces, and with them the callers in log lines, the places
// of the sources, for this bundle and those beside it. A table is read when a trace first needs it.
//
// <name>.code.places has the names of the sources as a line of JSON, the first of them empty. Rows
// follow: a position in the bundle (32 bits, ascending), then the number of the source that the code
// from there on came from and its line (16 bits each; 0, 0 for none). Positions, because V8 would search
// the whole text for the first line number that it is asked.
{
  const ROW_BYTES = 8;
  const tables = new Map();
  const readTable = (file) => {
    if (!file?.startsWith(__dirname) || !file.endsWith(".code.cjs")) return null;
    try {
      const bytes = require("node:fs").readFileSync(file.replace(/cjs$/, "places"));
      const end = bytes.indexOf("\n");
      return { sources: JSON.parse(bytes.toString("utf8", 0, end)), rows: bytes.subarray(end + 1) };
    } catch {
      // The trace names places of the bundle then.
      return null;
    }
  };
  const placeOf = (frame) => {
    const file = frame.getFileName();
    if (!tables.has(file)) tables.set(file, readTable(file));
    if (tables.get(file) === null) return null;
    const { sources, rows } = tables.get(file);
    const position = frame.getPosition();
    let low = 0;
    for (let high = rows.length / ROW_BYTES; high - low > 1; ) {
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
      text = "an error without a text";
    }
    for (const frame of frames) {
      const place = placeOf(frame);
      text += `\n    at ${place === null ? frame : `${callOf(frame)} (${place})`}`;
    }
    return text;
  };
}
