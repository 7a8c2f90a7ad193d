import { me } from "../api/session.ts";
import { GROUPS, type PageDefinition, pages } from "../pages/index.ts";

/** The pages that the user may open, in the order of the navigation. */
export function visiblePages(): PageDefinition[] {
  const allowed = pages.filter(({ needsRoot }) => !needsRoot || me().isRoot);
  return GROUPS.flatMap((name) => allowed.filter(({ group }) => group === name));
}
