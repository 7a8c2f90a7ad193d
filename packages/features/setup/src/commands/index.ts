export { certCommand, initCommand, newMemberCommands, upCommand } from "./command.ts";
