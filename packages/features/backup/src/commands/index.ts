export { backupCommand, rejoinCommand } from "./command.ts";
