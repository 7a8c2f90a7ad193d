export { audit } from "./extension.ts";
