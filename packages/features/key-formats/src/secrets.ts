/** Decides which values are masked by default. This is not access control. */

import { parseKubernetes } from "./kubernetes.ts";

const SECRET_NAME = /secret|passw(?:or)?d|credential|token(?![a-z])|(?:private|api)[-_]?key/i;

export function isSecret(key: string, value = ""): boolean {
  return SECRET_NAME.test(key) || parseKubernetes(key, value)?.kind === "Secret";
}

/** PEM, also inside base64 at each of its three alignments, and the formats of age and PuTTY. */
const PRIVATE_KEY =
  /PRIVATE KEY(?: BLOCK)? ?--|UFJJVkFURSBLRV|BSSVZBVEUgS0VZ|QUklWQVRFIEtFW|AGE-SECRET-KEY-|PuTTY-User-Key/;
/** Also matches a password with an unescaped slash, and the data source names of Go's MySQL driver. */
const URL_PASSWORD =
  /:\\?\/\\?\/[^\s/:"]*:(?:[^\s/@"]+|(?!\d+\/)[^\s@"]{1,128})@|:[^\s:@]+@(?:tcp|unix)\(/;

/** Whether a value holds a private key, a URL with a password, or a setting that is named like a secret. */
export function containsSecret(value: string): boolean {
  // Without its zero bytes, ASCII text in UTF-16 also matches.
  const text = value.replace(/\0/g, "");
  if (PRIVATE_KEY.test(text) || URL_PASSWORD.test(text)) return true;
  for (const { 0: word, index } of text.matchAll(/[\w.-]+/g)) {
    if (!SECRET_NAME.test(word)) continue;
    const before = text.slice(Math.max(0, index - 128), index);
    const after = text.slice(index + word.length, index + word.length + 128);
    const isSetting =
      // `password: x`, `"password" = x`, `passwords[0]=x` and `define("PASSWORD", x)`
      /^(?:[\\"'[\]\d]*\s*[:={]|["'],)/.test(after) ||
      // `<password>x`, and `name: PASSWORD` with the value in another field
      /(?:<(?:\w+:)?|(?:name|key)[\\"']*\s*[:=][\s\\"']*)$/i.test(before) ||
      // `--password x`, and `password x` or `password,x` at the start of a line
      (/^[ \t,;]+\S/.test(after) && (word[0] === "-" || /(?:^|[\r\n])[ \t#]*$/.test(before)));
    if (isSetting) return true;
  }
  return false;
}
