import { useEffect } from "preact/hooks";

/**
 * A browser moves the focus to the start of the document if its element is removed or moved, as
 * when a row is deleted or sorted again. This returns it to the element, or else to its table or
 * the page.
 */
export function useKeptFocus(): void {
  useEffect(() => {
    const main = document.getElementById("main")!;
    let candidates: HTMLElement[] = [];
    const remember = ({ target }: FocusEvent) => {
      const element = target as HTMLElement;
      // A dialog returns the focus to its opener, and so does a menu.
      if (element.closest("dialog, [popover]") !== null) return;
      const table = element.closest<HTMLElement>(".table");
      candidates = main.contains(element) ? [element, table ?? main, main] : [];
    };
    const observer = new MutationObserver((records) => {
      const [element] = candidates;
      if (element === undefined || document.activeElement !== document.body) return;
      const wasMoved = records.some(({ removedNodes }) =>
        [...removedNodes].some((node) => node.contains(element)),
      );
      if (wasMoved || !element.isConnected)
        candidates.find(({ isConnected }) => isConnected)?.focus({ preventScroll: true });
    });
    observer.observe(document.body, { childList: true, subtree: true });
    addEventListener("focusin", remember);
    return () => {
      observer.disconnect();
      removeEventListener("focusin", remember);
    };
  }, []);
}
