import { Compass, Lock } from "lucide";
import { useEffect, useErrorBoundary } from "preact/hooks";
import { useOnce } from "../api/hooks.ts";
import { href, navigate, route } from "../navigation/router.ts";
import { type PageDefinition, pages } from "../pages/index.ts";
import { EmptyState, ErrorState, Loading } from "../ui/states.tsx";
import { visiblePages } from "./visible-pages.ts";

export function CurrentPage() {
  const id = route.value.page;
  const allowed = visiblePages();
  const page = allowed.find((one) => one.id === id);
  useEffect(() => {
    if (id === "") navigate(href(allowed[0]!.id), { replace: true });
    document.title = page ? `${page.title} · Kvorum` : "Kvorum";
    document.getElementById("main")!.scrollTo(0, 0);
  }, [id, page]);
  if (id === "") return null;
  if (page !== undefined) return <LazyPage key={id} page={page} />;
  const home = (
    <a class="button" href="./">
      Go to the start page
    </a>
  );
  return pages.some((one) => one.id === id) ? (
    <EmptyState icon={Lock} title="This page needs the root role" actions={home} />
  ) : (
    <EmptyState icon={Compass} title="Page not found" actions={home} />
  );
}

function LazyPage({ page }: { page: PageDefinition }) {
  const { data, error } = useOnce(() => page.load(), []);
  const [crash, reset] = useErrorBoundary((cause) => console.error(cause));
  // Browsers cache a failed import, and an upgrade renames the files, so only a reload helps.
  if (error !== undefined) return <ErrorState error={error} onRetry={() => location.reload()} />;
  if (crash !== undefined) return <ErrorState error={crash} onRetry={reset} />;
  return data === undefined ? <Loading /> : <data.Page />;
}
