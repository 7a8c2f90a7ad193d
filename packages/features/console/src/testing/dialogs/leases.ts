import type { Context, Scenarios } from "./scenario.ts";

async function grant({ fixture, defer }: Context): Promise<string> {
  const { lease } = await fixture.api<{ lease: string }>("POST", "leases?ttl=1h");
  defer(() => fixture.fetch("DELETE", `leases/${lease}`));
  return lease;
}

async function attach({ fixture }: Context, key: string, lease: string): Promise<string> {
  await fixture.api("PUT", `keys?key=${key}&lease=${lease}`, "");
  return key;
}

export const leaseScenarios: Scenarios = {
  async lease(context) {
    const lease = await grant(context);
    await context.visit(`leases?lease=${lease}`);
    return { kind: "view", change: () => attach(context, context.name, lease) };
  },
  async "grant-lease"({ page, visit, click, fill, defer }) {
    await visit("leases");
    await click("Grant lease");
    await fill("Time to live", "1m30s");
    return {
      async change() {
        defer(() => page.unrouteAll({ behavior: "ignoreErrors" }));
        // This stands in for a restart with --plain-api-read-only.
        await page.route("**/api/v1/me", async (route) => {
          const json = { ...(await (await route.fetch()).json()), readOnly: true };
          await route.fulfill({ json });
        });
        return "This member is read-only.";
      },
    };
  },
  async "revoke-lease"(context) {
    const lease = await grant(context);
    const swapped = await attach(context, `${context.name}-old`, lease);
    await context.visit("leases");
    await context.choose(lease, "Revoke");
    return {
      async change() {
        await context.fixture.api("DELETE", `keys/${swapped}`);
        return await attach(context, `${context.name}-new`, lease);
      },
    };
  },
  async evict(context) {
    const join = async () => {
      const lease = await grant(context);
      await attach(context, `${context.name}/${lease.replace(/^0+/, "")}`, lease);
    };
    await join();
    await context.visit("leases?tab=locks");
    await context.click("Release");
    await context.page.getByText("No client is waiting").waitFor();
    return { change: () => join().then(() => "The next client in the queue takes over.") };
  },
  async "create-key"({ fixture, name, visit, click, fill }) {
    await visit(`keys?key=${name}`);
    await click("Create it");
    await fill("Value", "typed");
    return { change: () => fixture.put({ [name]: "other" }).then(() => "This key already exists") };
  },
  async "change-lease"(context) {
    const { fixture, page, name } = context;
    const [chosen, other] = [await grant(context), await grant(context)];
    await fixture.put({ [name]: "value" });
    await context.visit(`keys?key=${name}`);
    await context.click("Key actions");
    await page.getByRole("menuitem", { name: "Change lease" }).click();
    await context.fill("Lease ID", chosen);
    return { change: () => attach(context, name, other).then(() => `the lease ${other}`) };
  },
};
