import type { Context, Scenarios } from "./scenario.ts";

/** Registers the instances `a` and `b`, and returns the function that drains `b`. */
async function register({ fixture, name }: Context) {
  for (const id of ["a", "b"])
    await fixture.api("PUT", `services/${name}/${id}`, { address: "10.0.0.1:80" });
  return () => fixture.api("PUT", `services/${name}/b/drain?reason=upgrade`);
}

async function openForInstance(context: Context, item: string) {
  const drainOther = await register(context);
  await context.visit(`services?service=${context.name}`);
  await context.choose("a", item);
  return { change: () => drainOther().then(() => "No other instance is listed") };
}

export const serviceScenarios: Scenarios = {
  async instance(context) {
    await register(context);
    await context.visit(`services?service=${context.name}&id=b`);
    const deregister = () => context.fixture.api("DELETE", `services/${context.name}/b`);
    return { kind: "view", change: () => deregister().then(() => "b is not registered.") };
  },
  async drain(context) {
    const opened = await openForInstance(context, "Drain");
    await context.fill("Reason", "upgrade");
    return opened;
  },
  deregister: (context) => openForInstance(context, "Deregister"),
};
