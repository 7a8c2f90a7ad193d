/** Reads and edits the text of a member's etcd.conf.yml. */

import { isMap, isScalar, parseDocument, Scalar } from "yaml";
import { LOCAL_ADDRESS_GATE, type Settings, type SettingValue } from "./shared-settings.ts";

/** A member accepts a repeated key, which appending to the file can cause, and uses the last one. */
function parseConfig(text: string) {
  const document = parseDocument(text, { uniqueKeys: false });
  if (document.errors[0] !== undefined) {
    throw new SyntaxError(`invalid YAML in line ${document.errors[0].linePos?.[0].line}`);
  }
  if (!isMap(document.contents)) throw new SyntaxError("it has no settings");
  return document;
}

/**
 * Returns the settings of a file, without the feature gate that depends on the member's address.
 * @throws SyntaxError
 */
export function settingsOfConfig(text: string): Settings {
  const flatten = (object: object, prefix: string): [string, SettingValue][] =>
    Object.entries(object).flatMap(([name, value]) => {
      const key = prefix + name.toLowerCase();
      const isSection = typeof value === "object" && value !== null && !Array.isArray(value);
      return isSection ? flatten(value, `${key}.`) : [[key, value]];
    });
  const settings = Object.fromEntries(flatten(parseConfig(text).toJS(), ""));
  const gates = gatesOf(settings["feature-gates"]).filter((gate) => gate !== LOCAL_ADDRESS_GATE);
  return { ...settings, "feature-gates": gates.join() || null };
}

/** Sets or removes keys, and keeps all other keys and the comments. */
export function editConfig(text: string, changes: Settings): string {
  if (Object.keys(changes).length === 0) return text;
  const document = parseConfig(text);
  for (const [key, change] of Object.entries(changes)) {
    const path = key.split(".");
    let value = change;
    if (key === "feature-gates") {
      const own = gatesOf(document.toJS()[key]).filter((gate) => gate === LOCAL_ADDRESS_GATE);
      value = [...own, ...gatesOf(change)].join() || null;
    }
    const parent = document.getIn(path.slice(0, -1));
    if (isMap(parent)) {
      const pairs = parent.items.filter((pair) => String(pair.key).toLowerCase() === path.at(-1));
      const obsolete = value === null ? pairs : pairs.filter((_, index) => index > 0);
      parent.items = parent.items.filter((pair) => !obsolete.includes(pair));
      if (isScalar(pairs[0]?.key)) pairs[0].key.value = path.at(-1);
    }
    if (value === null) continue;
    const node = document.createNode(value, { flow: true });
    // YAML parsers disagree about plain strings such as `no` and `1e3`.
    if (isScalar(node) && typeof value === "string") node.type = Scalar.QUOTE_DOUBLE;
    if (path.length > 1 || document.has(key)) document.setIn(path, node);
    else
      document.add(
        document.createPair(Object.assign(new Scalar(key), { spaceBefore: true }), node),
      );
  }
  return document.toString({ doubleQuotedAsJSON: true, lineWidth: 0 });
}

function gatesOf(value: SettingValue | undefined): string[] {
  return String(value ?? "")
    .split(",")
    .filter((gate) => gate !== "");
}
