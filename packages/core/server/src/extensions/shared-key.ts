/** Identifies a kind of value that the extensions of one member offer to each other. */
export class SharedKey<Value> {
  /** Appears in error messages. */
  readonly name: string;
  /** Carries the type of the values. It is never set. */
  declare readonly valueType?: (value: Value) => Value;

  constructor(name: string) {
    this.name = name;
  }
}
