/** The only way for a page to open a dialog. */

import type { VNode } from "preact";
import { useMemo, useRef } from "preact/hooks";
import { Loaded } from "../states.tsx";
import { Dialog } from "./frame.tsx";
import type { DialogId } from "./ids.ts";
import { CloseContext, showModal } from "./modal.tsx";
import {
  DialogScope,
  ObstacleContext,
  ScopeContext,
  type StateOptions,
  useDialogState,
} from "./state.ts";

/** A dialog that is rendered once its state has been read. */
interface WithState<Args, State> extends Omit<StateOptions<State>, "basis" | "initial"> {
  readonly id: DialogId;
  /** Shown until `render` has returned a dialog. */
  readonly title: string;
  /** Must not resolve with undefined. */
  read(args: Args, signal: AbortSignal): Promise<State>;
  /** See `StateOptions`. */
  readonly basis?: ((state: State, args: Args) => unknown) | null;
  /** See `StateOptions`. */
  initial?(args: Args): State;
  /** Returns a `FormDialog` or `Dialog`, or a sentence that says why the change does not apply. */
  render(args: Args, state: State): VNode | string;
}

/** A dialog that shows no stored state, or that calls `useDialogState` itself. */
interface WithoutState<Args> {
  readonly id: DialogId;
  render(args: Args): VNode;
}

export interface DefinedDialog<Args> {
  open(args: Args): void;
  /** Shows the dialog while this component is mounted, for example for a parameter in the URL. */
  Inline(props: { args: Args; onClose(): void }): VNode;
}

const definedIds = new Set<DialogId>();

/** Call this once for each ID, at the top level of a module. */
export function defineDialog<Args = void, State = never>(
  definition: WithState<Args, State> | WithoutState<Args>,
): DefinedDialog<Args> {
  const { id } = definition;
  if (definedIds.has(id)) throw new Error(`The dialog ${id} is already defined`);
  definedIds.add(id);
  function Scoped({ args }: { args: Args }) {
    const scope = useMemo(() => new DialogScope(id), []);
    return (
      <ScopeContext.Provider value={scope}>
        {"read" in definition ? (
          <Current definition={definition} args={args} />
        ) : (
          definition.render(args)
        )}
      </ScopeContext.Provider>
    );
  }
  return {
    open: (args) => showModal(<Scoped args={args} />),
    Inline: ({ args, onClose }) => (
      <CloseContext.Provider value={onClose}>
        <Scoped args={args} />
      </CloseContext.Provider>
    ),
  };
}

function Current<Args, State>(props: { definition: WithState<Args, State>; args: Args }) {
  const { definition, args } = props;
  const { basis } = definition;
  const resource = useDialogState((signal) => definition.read(args, signal), [], {
    ...definition,
    basis: basis && ((state) => basis(state, args)),
    initial: definition.initial?.(args),
  });
  const content = resource.data === undefined ? null : definition.render(args, resource.data);
  // The last form stays mounted behind an obstacle, so that it keeps its text and its last error.
  const form = useRef<VNode | null>(null);
  if (typeof content !== "string") form.current = content;
  return (
    <ObstacleContext.Provider value={typeof content === "string" ? content : null}>
      {form.current ?? (
        <div class="dialog-delayed">
          <Dialog title={definition.title}>
            <Loaded resource={resource}>{() => null}</Loaded>
          </Dialog>
        </div>
      )}
    </ObstacleContext.Provider>
  );
}
