export { certCommand, initCommand, upCommand } from "./command.ts";
