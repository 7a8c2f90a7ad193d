export { doctorCommand } from "./doctor/command.ts";
export { statusCommand } from "./status/command.ts";
export { usageCommand } from "./usage/command.ts";
