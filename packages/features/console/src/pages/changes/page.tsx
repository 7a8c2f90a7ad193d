import "./changes.css";
import "../keys/value/value.css";
import { route } from "../../navigation/router.ts";
import { DeletedView } from "./deleted-view.tsx";
import { FeedView } from "./feed-view.tsx";

export function Page() {
  const { tab, prefix = "" } = route.value.params;
  return tab === "deleted" ? <DeletedView key={prefix} prefix={prefix} /> : <FeedView />;
}
