import DefaultTheme from "vitepress/theme";
import { MermaidDiagram } from "./mermaid-diagram.mjs";
import "./style.css";

// biome-ignore lint/style/noDefaultExport: VitePress requires it.
export default {
  extends: DefaultTheme,
  enhanceApp({ app }) {
    app.component("MermaidDiagram", MermaidDiagram);
  },
};
