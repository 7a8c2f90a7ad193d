import { type Bootstrap, type BootstrapMember, newBootstrap } from "@kvorum/server-core/member";

export * from "@kvorum/server-core/member";

/** @deprecated Use `Bootstrap`. */
export type Founding = Bootstrap;
/** @deprecated Use `BootstrapMember`. */
export type FoundingMember = BootstrapMember;
/** @deprecated Use `newBootstrap()`. */
export const newFounding = newBootstrap;
