export { memberCommand } from "./command.ts";
