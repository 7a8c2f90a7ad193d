/** esbuild collects every imported stylesheet into one file. */
declare module "*.css";
