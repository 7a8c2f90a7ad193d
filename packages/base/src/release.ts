/** The version of all packages of this project, which are released together. */
export const KVORUM_VERSION = "0.2.0";
