export { doctorCommand } from "./doctor/command.ts";
export { usageCommand } from "./usage/command.ts";
