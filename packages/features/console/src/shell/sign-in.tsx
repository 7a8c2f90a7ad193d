import { useState } from "preact/hooks";
import { signOutWarning } from "../api/credentials.ts";
import { useAction } from "../api/hooks.ts";
import { session, signIn, signOut } from "../api/session.ts";
import { Button } from "../ui/button.tsx";
import { useModal } from "../ui/dialogs/modal.tsx";
import { TextField } from "../ui/fields.tsx";
import { SafeText } from "../ui/safe-text.tsx";
import { ErrorState, Notice } from "../ui/states.tsx";
import { Brand } from "./sidebar.tsx";

export function SignIn() {
  // Pending requests are retried after the sign-in, so the same user must sign in again after a
  // session expires.
  const expiredUser = session.value?.user ?? null;
  const [user, setUser] = useState(expiredUser ?? "");
  const [password, setPassword] = useState("");
  const { run, isPending, error } = useAction(() => signIn(user, password));
  const warning = signOutWarning();
  const submit = (event: Event) => {
    event.preventDefault();
    run();
  };
  return (
    <dialog class="sign-in" aria-label="Sign in" {...useModal(() => {})}>
      <form onSubmit={submit}>
        <Brand />
        <div>
          <h1>Sign in</h1>
          <p class="muted">
            {expiredUser === null
              ? `Use your etcd user name and password for ${location.host}.`
              : "Your session has expired. Sign in again to continue where you were."}
          </p>
        </div>
        {warning !== null && (
          <Notice tone="warning" title="You are signed out of this tab">
            <SafeText text={warning} />
          </Notice>
        )}
        <TextField
          label="User name"
          autocomplete="username"
          required
          disabled={expiredUser !== null}
          value={user}
          onValue={setUser}
        />
        <TextField
          label="Password"
          type="password"
          autocomplete="current-password"
          value={password}
          onValue={setPassword}
        />
        <ErrorState error={error} />
        <Button type="submit" variant="primary" isPending={isPending}>
          Sign in
        </Button>
        {expiredUser !== null && (
          <Button onClick={() => void signOut()}>Use another account</Button>
        )}
      </form>
    </dialog>
  );
}
