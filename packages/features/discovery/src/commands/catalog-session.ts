/** Code shared by `kvorum service`, `kvorum node` and `kvorum agent`. */

import { CatalogError, type CatalogLayout, DEFAULT_LAYOUT, layoutProblem } from "@kvorum/catalog";
import { badArguments, CommandError, ExitCode, type Run } from "@kvorum/command-kit";
import { defineRun, type Session, type SessionOptions } from "@kvorum/feature-kit/command";
import type { CallOptions, Etcd } from "@kvorum/library";
import { CatalogWriter, readCheckers, waitForCheckers } from "@kvorum/library/catalog";

export interface Catalog {
  readonly etcd: Etcd;
  readonly layout: CatalogLayout;
  readonly writer: CatalogWriter;
}

/** Like `defineRun`, but also reports a CatalogError as an expected failure. */
export function defineCatalogRun(
  body: (session: Session) => Promise<number | undefined> | Promise<void>,
  options: SessionOptions = {},
): Run {
  return defineRun(async (session) => {
    try {
      return (await body(session)) ?? undefined;
    } catch (error) {
      if (!(error instanceof CatalogError)) throw error;
      const exitCode = error.code === "Invalid" ? ExitCode.BadArguments : ExitCode.Error;
      throw new CommandError(exitCode, error.message, error);
    }
  }, options);
}

/** @param needsChecker - whether to wait for a starting member, which publishes the layout. */
export async function openCatalog(session: Session, needsChecker = false): Promise<Catalog> {
  const etcd = await session.etcd();
  if (needsChecker) await waitForCheckers(etcd, (checkers) => checkers.length > 0);
  const layout = await findLayout(etcd, session.flags.string("catalog-prefix"));
  return { etcd, layout, writer: new CatalogWriter(etcd, layout.prefix) };
}

/**
 * Returns the layout that the cluster's checkers publish. A non-empty `prefix` overrides the
 * published prefix.
 */
export async function findLayout(
  etcd: Etcd,
  prefix: string,
  options: CallOptions = {},
): Promise<CatalogLayout> {
  const found = (await readCheckers(etcd, options))?.[0] ?? DEFAULT_LAYOUT;
  const layout = {
    prefix: prefix || found.prefix,
    readPrefixes: found.readPrefixes.filter((one) => one !== prefix),
    datacenter: found.datacenter,
  };
  const problem = layoutProblem(layout);
  if (problem !== null) throw badArguments(problem);
  return layout;
}
