export { diagnosis } from "./member/extension.ts";
export { denials } from "./member/recent-denials.ts";
export { settingsReport } from "./member/settings-report.ts";
