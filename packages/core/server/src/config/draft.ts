/**
 * Settings being collected from the command line, environment variables or a file. Tracks each
 * flag's current value, whether the user set it, and the values of legacy flags.
 *
 * Values are validated when set. Legacy flags are applied last, in `settle`, because the current
 * name takes precedence over the legacy one regardless of order.
 */

import { ValueError } from "@kvorum/base";
import { gatesWithoutEffect } from "./feature-gates.ts";
import { type FlagKind, kindParsers } from "./flag-kinds.ts";
import {
  type FlagName,
  type FlagTable,
  initialSettings,
  isFlagName,
  type SettingName,
  type Settings,
  serverFlags,
} from "./flags.ts";
import { olderFlagKind, olderFlags } from "./older-flags.ts";

/** A log message produced before the logger exists. */
export interface Notice {
  readonly level: "info" | "warn" | "error" | "fatal";
  readonly message: string;
  readonly fields: { readonly [name: string]: string };
}

/** A setting that the user has specified, but that the member does not apply. */
export interface IneffectiveSetting {
  /** The setting that was meant. */
  readonly setting: string;
  /** As in a file or a variable, or already parsed. */
  readonly value: { readonly written: unknown } | { readonly parsed: unknown };
  /** The setting was read, but nothing uses it. */
  readonly isUnusable?: boolean;
  /** The cause and the remedy. It never contains the value, which may be a secret. */
  readonly problem: string;
}

export class SettingsDraft {
  readonly #values: { [name: string]: unknown } = { ...initialSettings() };
  readonly #set = new Set<string>();
  /** The raw value of each legacy flag that was set. */
  readonly #older = new Map<string, string>();
  /** Messages to log about how the settings were specified. */
  readonly notices: Notice[] = [];
  readonly ineffective: IneffectiveSetting[] = [];

  /** The flags that extensions add. */
  readonly extensionFlags: FlagTable;
  /** The values of the extension flags that were set. */
  readonly extensionValues: { [name: string]: unknown } = {};
  /** The extension flags that have an environment variable, each with its parse error or null. */
  readonly extensionVariables = new Map<string, string | null>();

  constructor(extensionFlags: FlagTable = {}) {
    this.extensionFlags = extensionFlags;
  }

  get settings(): Settings {
    return this.#values as unknown as Settings;
  }

  /** The raw values of the legacy flags that were set, by name. */
  get older(): ReadonlyMap<string, string> {
    return this.#older;
  }

  /** Whether the user set the flag from any source. `name` may be a current or a legacy flag. */
  isSet(name: string): boolean {
    return this.#set.has(name);
  }

  /** Returns the kind of a current or legacy flag, or null for an unknown name. */
  static kindOf(name: string): FlagKind | null {
    if (isFlagName(name)) return serverFlags[name].kind;
    const older = olderFlags.get(name);
    return older === undefined ? null : olderFlagKind(older, (flag) => serverFlags[flag].kind);
  }

  /** Like the static `kindOf`, but also recognizes the flags of extensions. */
  kindOf(name: string): FlagKind | null {
    return this.#isExtensionFlag(name)
      ? this.extensionFlags[name]!.kind
      : SettingsDraft.kindOf(name);
  }

  #isExtensionFlag(name: string): boolean {
    return Object.hasOwn(this.extensionFlags, name);
  }

  /**
   * Sets a current or legacy flag from a string.
   * @throws ValueError
   */
  setText(name: string, text: string): void {
    const kind = this.kindOf(name);
    if (kind === null) throw new ValueError("no such flag");
    if (isFlagName(name)) {
      this.#values[name] = parse(kind, text, this.#values[name]);
    } else if (this.#isExtensionFlag(name)) {
      const before = this.extensionValues[name] ?? this.extensionFlags[name]!.initial;
      this.extensionValues[name] = parse(kind, text, before);
    } else {
      parse(kind, text, undefined);
      this.#older.set(name, text);
    }
    this.#set.add(name);
  }

  /** Sets a flag to an already parsed value. */
  setValue<N extends SettingName>(name: N, value: Settings[N]): void {
    (this.#isExtensionFlag(name) ? this.extensionValues : this.#values)[name] = value;
    this.#set.add(name);
  }

  /** Changes a flag's value without marking it as set by the user. */
  adjust<N extends FlagName>(name: N, value: Settings[N]): void {
    this.#values[name] = value;
  }

  /**
   * Applies each legacy flag whose current equivalent was not set.
   * @throws ValueError
   */
  settle(): readonly Notice[] {
    const notices = [...this.notices];
    for (const [name, text] of this.#older) {
      const older = olderFlags.get(name)!;
      switch (older.means) {
        case "flag":
          notices.push(warning(`--${name} is deprecated, use --${older.flag} instead`));
          if (!this.isSet(older.flag)) {
            this.setText(older.flag, older.convert === undefined ? text : older.convert(text));
          }
          break;
        case "gate": {
          notices.push(
            warning(`--${name} is deprecated, use --feature-gates=${older.gate}=${text} instead`),
          );
          const switches = this.settings["feature-gates"];
          if (switches[older.gate] === undefined) {
            this.setText("feature-gates", `${older.gate}=${text}`);
          }
          break;
        }
        case "debug":
          notices.push(warning("--debug is deprecated, use --log-level=debug instead"));
          if (!this.isSet("log-level") && kindParsers.boolean(text, false)) {
            this.setText("log-level", "debug");
          }
          break;
        case "no longer":
          notices.push(warning(`--${name} no longer has any effect`));
          break;
        case "nothing":
        case "kept":
          break;
      }
    }
    for (const [gate, reason] of Object.entries(gatesWithoutEffect)) {
      if (!Object.hasOwn(this.settings["feature-gates"], gate)) continue;
      notices.push(warning(`feature gate ${gate} has no effect: ${reason}`));
    }
    for (const name of this.#set) {
      const deprecated = isFlagName(name) ? serverFlags[name].deprecated : null;
      if (deprecated !== null) notices.push(warning(deprecated));
    }
    return notices;
  }
}

function warning(message: string): Notice {
  return { level: "warn", message, fields: {} };
}

function parse(kind: FlagKind, text: string, before: unknown): unknown {
  return (kindParsers[kind] as (text: string, before: unknown) => unknown)(text, before);
}
