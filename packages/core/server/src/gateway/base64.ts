/**
 * Base64 decoding for the JSON mapping of bytes fields. Accepts the standard or the URL-safe
 * alphabet, but not a mix. Padding is optional but must be complete if present. Line breaks are
 * ignored. RFC 4648; docs/spec/http.md 5.
 */

const INVALID = 255;
const standard = makeTable("+/");
const urlSafe = makeTable("-_");

function makeTable(last: string): Uint8Array {
  const table = new Uint8Array(256).fill(INVALID);
  const alphabet = `ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789${last}`;
  for (let i = 0; i < alphabet.length; i++) table[alphabet.charCodeAt(i)] = i;
  return table;
}

/** Below this size, the native decoder's call overhead outweighs its speed. */
const LONG_TEXT_BYTES = 192;

/**
 * Decodes base64 given as ASCII bytes. Returns null if the input is invalid. The result may share its
 * memory with other buffers, so copy it to keep it.
 */
export function decodeBase64(text: Uint8Array): Uint8Array | null {
  if (text.length >= LONG_TEXT_BYTES && text.length % 4 === 0) {
    const bytes = decodeNatively(text);
    if (bytes !== null) return bytes;
  }
  return decodeSlowly(text);
}

/**
 * Decodes padded standard base64, which clients normally send. Returns null for other input. The native
 * decoder skips whitespace, but then writes fewer bytes.
 */
function decodeNatively(text: Uint8Array): Uint8Array | null {
  const source = Buffer.from(text.buffer, text.byteOffset, text.length);
  const padding = text.at(-1) !== 0x3d ? 0 : text.at(-2) === 0x3d ? 2 : 1;
  const bytes = Buffer.allocUnsafe((text.length / 4) * 3 - padding);
  try {
    const { read, written } = bytes.setFromBase64(source.toString("latin1"));
    return read === text.length && written === bytes.length ? bytes : null;
  } catch {
    return null;
  }
}

function decodeSlowly(text: Uint8Array): Uint8Array | null {
  // Padding is expected if the input length is a multiple of four. As in Go's decoder, this length
  // includes line breaks.
  const isPadded = text.length % 4 === 0;
  let table = standard;
  for (let i = 0; i < text.length; i++) {
    const byte = text[i]!;
    if (byte === 0x2d || byte === 0x5f) {
      table = urlSafe;
      break;
    }
  }
  const output = Buffer.allocUnsafe(Math.floor((text.length / 4) * 3) + 3);
  let length = 0;
  let bits = 0;
  let digits = 0;
  let padding = 0;
  for (let i = 0; i < text.length; i++) {
    const byte = text[i]!;
    if (byte === 0x0a || byte === 0x0d) continue;
    if (byte === 0x3d) {
      padding++;
      continue;
    }
    const digit = table[byte]!;
    if (digit === INVALID || padding > 0) return null;
    bits = (bits << 6) | digit;
    if (++digits === 4) {
      output[length++] = bits >>> 16;
      output[length++] = bits >>> 8;
      output[length++] = bits;
      bits = 0;
      digits = 0;
    }
  }
  if (digits === 1 || (padding > 0 && !isPadded)) return null;
  if (isPadded ? padding !== (digits === 0 ? 0 : 4 - digits) : false) return null;
  if (digits === 2) {
    output[length++] = bits >>> 4;
  } else if (digits === 3) {
    output[length++] = bits >>> 10;
    output[length++] = bits >>> 2;
  }
  return output.subarray(0, length);
}
