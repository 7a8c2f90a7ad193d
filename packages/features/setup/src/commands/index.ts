export { certCommand, initCommand } from "./command.ts";
