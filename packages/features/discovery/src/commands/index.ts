export { agentCommand } from "./agent/command.ts";
export { nodeCommand } from "./node/command.ts";
export { serviceCommand } from "./service/command.ts";
