export { type DecodedObject, type DecodeOptions, decodeObject, maskSecret } from "./object.ts";
export type { Json, JsonObject } from "./schema.ts";
export { toYaml } from "./yaml.ts";
