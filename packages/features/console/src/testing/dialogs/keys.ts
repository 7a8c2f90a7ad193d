import type { Page } from "playwright-core";
import type { Context, Scenarios } from "./scenario.ts";

async function choose({ page, click }: Context, menu: string, name: string): Promise<void> {
  await click(menu);
  await page.getByRole("menuitem", { name }).click();
}

/** Another client writes the key, which the dialog must then name. */
const writing = ({ fixture }: Context, key: string) => ({
  async change() {
    await fixture.put({ [key]: "theirs" });
    return /Skipping 1 key that/;
  },
});

function chooseFile(page: Page, entries: object): Promise<void> {
  const file = { name: "keys.json", mimeType: "application/json" };
  const buffer = Buffer.from(JSON.stringify(entries));
  return page.getByLabel("File to import").setInputFiles({ ...file, buffer });
}

async function openCopy(context: Context): Promise<void> {
  const { fixture, name, visit, page } = context;
  await fixture.put({ [name]: "1" });
  await visit(`keys?key=${name}`);
  await page.getByRole("button", { name: "Edit", exact: true }).waitFor();
  await choose(context, "Key actions", "Copy to another key");
  await page.getByLabel("New key", { exact: true }).last().fill(`${name}-copy`);
}

async function openImport(context: Context): Promise<void> {
  await context.visit("keys");
  await choose(context, "More actions", "Import keys");
  await chooseFile(context.page, { [context.name]: "1" });
}

/** Fails the dialog's write, and then continues the operation from its list. */
async function interruptAndContinue(
  { page, click, visit }: Context,
  submit: string,
): Promise<void> {
  await page.route("**/txn", (route) =>
    route.request().postData()!.includes('"if"') ? route.abort() : route.fallback(),
  );
  await click(submit);
  await page.getByRole("dialog").getByText("may have been applied").waitFor();
  await page.unrouteAll({ behavior: "wait" });
  await visit("changes?tab=operations");
  await click("Continue");
}

/** Replaces the key's JSON value in the editor, without saving it. */
async function edit({ fixture, name, visit, click, page }: Context, text: string): Promise<void> {
  await fixture.put({ [name]: '{"a":1}' });
  await visit(`keys?key=${name}`);
  await click("Edit");
  const editor = page.locator(".cm-content[contenteditable=true]");
  await editor.press("Control+a");
  await editor.press("Backspace");
  await page.keyboard.insertText(text);
}

export const keyScenarios: Scenarios = {
  async "review-save"(context) {
    const { fixture, name } = context;
    await edit(context, "{");
    await context.click("Save");
    return { change: () => fixture.put({ [name]: "theirs" }).then(() => "no longer at revision") };
  },
  async "save-conflict"(context) {
    const { fixture, name } = context;
    await edit(context, '{"a":2}');
    await fixture.put({ [name]: "theirs" });
    await context.click("Save");
    return { change: () => fixture.put({ [name]: "3" }).then((at) => `stored at revision ${at},`) };
  },
  async "copy-keys"(context) {
    await openCopy(context);
    return writing(context, `${context.name}-copy`);
  },
  async "delete-key"(context) {
    const { fixture, name, visit, page } = context;
    await fixture.put({ [name]: "1" });
    await visit(`keys?key=${name}`);
    await page.getByRole("button", { name: "Edit", exact: true }).waitFor();
    await choose(context, "Key actions", "Delete key");
    return writing(context, name);
  },
  async "delete-prefix"(context) {
    const { fixture, name, visit } = context;
    await fixture.put({ [`${name}/a`]: "1" });
    await visit(`keys?prefix=${name}/`);
    await choose(context, "Prefix actions", "Delete prefix");
    return writing(context, `${name}/a`);
  },
  async "import-keys"(context) {
    await openImport(context);
    return writing(context, context.name);
  },
  async "restore-keys"(context) {
    const { fixture, name, visit, click } = context;
    const revision = await fixture.put({ [name]: "1" });
    await fixture.put({ [name]: "2" });
    await visit(`keys?key=${name}&tab=history`);
    await click(`Restore ${revision}`);
    return writing(context, name);
  },
  async "change-delimiter"(context) {
    await context.visit("keys");
    await choose(context, "More actions", "Change the delimiter");
    return { kind: "local" };
  },
  async "undo-operation"(context) {
    const { fixture, name, visit, click, page } = context;
    await fixture.put({ [name]: "1" });
    await visit(`changes?prefix=${name}`);
    await page.getByRole("treeitem").first().click();
    await click("Undo this revision");
    return writing(context, name);
  },
  async "continue-operation"(context) {
    await openCopy(context);
    await interruptAndContinue(context, "Copy");
    return writing(context, `${context.name}-copy`);
  },
  async "continue-import"(context) {
    await openImport(context);
    await interruptAndContinue(context, "Import");
    await chooseFile(context.page, { [context.name]: "1" });
    return writing(context, context.name);
  },
};
