import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { clearCredentials, get, setCredentials, toApiError } from "../api/client";
import { sentence } from "../lib/format";

const EXPIRED = "The server no longer accepts your password. Log in again.";
const WRONG = "The user name or the password is wrong.";

export function Login({ expired, onLogin }: { expired: boolean; onLogin: () => void }) {
  const user = useRef<HTMLInputElement>(null);
  const password = useRef<HTMLInputElement>(null);
  const [problem, setProblem] = useState(expired ? EXPIRED : "");
  const [busy, setBusy] = useState(false);
  useLayoutEffect(() => {
    document.title = "Log in · BeachDB";
    user.current?.focus();
  }, []);

  async function submit() {
    setBusy(true);
    setCredentials(user.current?.value || "default", password.current?.value ?? "");
    try {
      await get("session");
      onLogin();
    } catch (thrown) {
      const error = toApiError(thrown);
      clearCredentials();
      setProblem(error.status === 401 ? WRONG : sentence(error.message));
      setBusy(false);
      password.current?.focus();
      password.current?.select();
    }
  }

  return (
    <main class="centered">
      <form
        class="card login"
        onSubmit={(event) => {
          event.preventDefault();
          if (!busy) void submit();
        }}
      >
        <img src="icon.svg" alt="" width={44} height={44} />
        <h1>Log in to BeachDB</h1>
        <p class="muted">Use the same user and password as your database clients.</p>
        <label>
          User
          <input ref={user} placeholder="default" autocomplete="username" autocapitalize="off" />
        </label>
        <label>
          Password
          <input ref={password} type="password" autocomplete="current-password" required />
        </label>
        {problem && (
          <p class="problem" role="alert">
            {problem}
          </p>
        )}
        <button class="button primary" aria-disabled={busy}>
          Log in
        </button>
        {!isSecureContext && (
          <p class="muted small">
            This connection has no TLS, so the password is sent unencrypted.
          </p>
        )}
      </form>
    </main>
  );
}
