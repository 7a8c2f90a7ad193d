export { historyCommand, revertCommand } from "./command.ts";
