import { assert } from "@kvorum/base";

/** Closes a dependency cycle: refers to a component that is created after its user. */
export class ForwardReference<Target> {
  #target: Target | null = null;

  get target(): Target {
    assert(this.#target !== null, "a component was used before it was created");
    return this.#target;
  }

  resolve(target: Target): void {
    this.#target = target;
  }
}
