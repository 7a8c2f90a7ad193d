import "./changes.css";
import "../keys/value/value.css";
import { readScope } from "../../api/session.ts";
import { route } from "../../navigation/router.ts";
import { DeletedView } from "./deleted-view.tsx";
import { FeedView } from "./feed-view.tsx";
import { OperationsView } from "./operations-view.tsx";

export function Page() {
  const { tab, prefix = "" } = route.value.params;
  if (tab === "operations") return <OperationsView />;
  if (tab === "deleted") return <DeletedView key={readScope() + prefix} prefix={prefix} />;
  return <FeedView key={readScope()} />;
}
