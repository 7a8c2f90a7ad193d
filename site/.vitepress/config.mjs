import { readFileSync } from "node:fs";
import { defineConfig } from "vitepress";
import { headingAnchor } from "../../scripts/docs/markdown.mjs";

/** Returns the sections and links of the manual's table of contents. */
function sidebar() {
  const contents = readFileSync(new URL("../dist/pages/docs/index.md", import.meta.url), "utf8");
  const [, ...sections] = contents.split(/^## /m);
  return sections.map((section, index) => ({
    text: section.split("\n")[0],
    collapsed: index > 0,
    items: [...section.matchAll(/\[(.+?)\]\((.+?)\)/g)].map(([, text, link]) => ({ text, link })),
  }));
}

function renderLikeGitHub({ renderer: { rules } }) {
  const { fence } = rules;
  rules.fence = (tokens, index, ...rest) =>
    tokens[index].info === "mermaid"
      ? `<MermaidDiagram source="${encodeURIComponent(tokens[index].content)}" />`
      : fence(tokens, index, ...rest);
  // Vue would evaluate the text between double braces.
  for (const name of ["text", "code_inline"]) {
    const render = rules[name];
    rules[name] = (...args) => render(...args).replaceAll("{{", "&#123;&#123;");
  }
}

// biome-ignore lint/style/noDefaultExport: VitePress requires it.
export default defineConfig({
  title: "Kvorum",
  description: "etcd, written in TypeScript",
  srcDir: "dist/pages",
  outDir: "dist/html",
  cacheDir: "dist/cache",
  ignoreDeadLinks: "localhostLinks",
  markdown: {
    html: false,
    attrs: { disable: true },
    anchor: { slugify: headingAnchor },
    config: renderLikeGitHub,
  },
  themeConfig: {
    nav: [
      { text: "Tutorial", link: "/docs/start/tutorial" },
      { text: "Troubleshooting", link: "/docs/troubleshooting" },
    ],
    sidebar: sidebar(),
    outline: [2, 3],
    search: { provider: "local" },
  },
});
