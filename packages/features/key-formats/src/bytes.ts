/**
 * Keys and values are arbitrary bytes, which are held in strings without loss. Valid UTF-8
 * is decoded, and any other byte 0xNN becomes the lone surrogate U+DCNN, which UTF-8 cannot produce.
 */

const ESCAPE_BASE = 0xdc00;
const ESCAPED_BYTE = /[\udc80-\udcff]/u;
const encoder = new TextEncoder();
const strictDecoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Matches one well-formed multibyte sequence (RFC 3629), or else one non-ASCII byte. */
const SEQUENCE =
  /[\xc2-\xdf][\x80-\xbf]|(?:\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]|\xed[\x80-\x9f])[\x80-\xbf]|(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf]{2}|[\x80-\xff]/g;

export const isUtf8 = (text: string): boolean => !ESCAPED_BYTE.test(text);

export function fromBytes(bytes: Uint8Array): string {
  try {
    return strictDecoder.decode(bytes);
  } catch {
    return toLatin1(bytes).replace(SEQUENCE, (match) =>
      match.length === 1
        ? String.fromCharCode(ESCAPE_BASE + match.charCodeAt(0))
        : strictDecoder.decode(fromLatin1(match)),
    );
  }
}

export function toBytes(text: string): Uint8Array<ArrayBuffer> {
  if (isUtf8(text)) return encoder.encode(text);
  const bytes = new Uint8Array(3 * text.length);
  let length = 0;
  for (const char of text) {
    const code = char.codePointAt(0)!;
    if (code < 0x80 || !isUtf8(char)) bytes[length++] = code & 0xff;
    else length += encoder.encodeInto(char, bytes.subarray(length)).written;
  }
  return bytes.slice(0, length);
}

export const byteLength = (text: string): number => toBytes(text).length;
export const toBase64 = (text: string): string => btoa(toLatin1(toBytes(text)));
/** @throws DOMException if the input is not base64. */
export const fromBase64 = (base64: string): string => fromBytes(fromLatin1(atob(base64)));

/** Returns `{ [name]: text }`, or `{ [name + "Base64"]: ... }` if the bytes are not UTF-8. */
export function bytesField(name: string, text: string): { [name: string]: string } {
  return isUtf8(text) ? { [name]: text } : { [`${name}Base64`]: toBase64(text) };
}

export function toLatin1(bytes: Uint8Array): string {
  let text = "";
  // Convert in chunks, to stay within the JavaScript engine's limit on the number of arguments.
  for (let at = 0; at < bytes.length; at += 8192) {
    text += String.fromCharCode(...bytes.subarray(at, at + 8192));
  }
  return text;
}

export function fromLatin1(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return bytes;
}
