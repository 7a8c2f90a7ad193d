import type { ApiFeature } from "@kvorum/feature-kit";
import type { ViewFollower } from "@kvorum/library/catalog";
import { readRoutes } from "./read-routes.ts";
import { problems, schemas } from "./schemas.ts";
import { writeRoutes } from "./write-routes.ts";

export function catalogFeature(follower: ViewFollower): ApiFeature {
  return {
    name: "catalog",
    routes: [...readRoutes(follower), ...writeRoutes(follower)],
    schemas,
    problems: Object.values(problems),
  };
}
