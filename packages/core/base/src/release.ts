/** The version of all packages of this project, which are released together. */
export const KVORUM_VERSION = "0.14.0";

/** Defined by the bundler, and undeclared when the compiled packages run directly. */
declare const BUILD_COMMIT: string | null | undefined;

/** The abbreviated Git commit of this build, or null if it is unknown. */
export const KVORUM_COMMIT: string | null = typeof BUILD_COMMIT === "string" ? BUILD_COMMIT : null;
