export { recoverCommand } from "./recover/command.ts";
export { repairCommand } from "./repair/command.ts";
