import scriptUrl from "@mermaid-js/tiny/dist/mermaid.tiny.js?url";
import { useData } from "vitepress";
import { h, onMounted, ref, watch } from "vue";

let loading;
let diagramCount = 0;

/** Loads Mermaid on first use. Its prebuilt bundle is a classic script, which cannot be imported. */
function loadMermaid() {
  loading ??= new Promise((resolve, reject) => {
    const script = document.createElement("script");
    script.src = scriptUrl;
    script.onload = () => resolve(globalThis.mermaid);
    script.onerror = () => reject(new Error(`failed to load ${scriptUrl}`));
    document.head.append(script);
  });
  return loading;
}

/** Draws a URI-encoded diagram in the current color scheme, and shows its source until then. */
export const MermaidDiagram = {
  props: ["source"],
  setup(props) {
    const source = decodeURIComponent(props.source);
    const { isDark } = useData();
    const svg = ref(null);
    async function draw() {
      const mermaid = await loadMermaid();
      mermaid.initialize({
        startOnLoad: false,
        theme: isDark.value ? "dark" : "neutral",
        sequence: { mirrorActors: false, width: 110, height: 40 },
        flowchart: { nodeSpacing: 25, rankSpacing: 30 },
      });
      svg.value = (await mermaid.render(`diagram-${diagramCount++}`, source)).svg;
    }
    onMounted(draw);
    watch(isDark, draw);
    return () =>
      svg.value === null
        ? h("pre", { class: "diagram" }, source)
        : h("div", { class: "diagram", innerHTML: svg.value });
  },
};
