export { diagnosis } from "./member/extension.ts";
export { settingsReport } from "./member/settings-report.ts";
