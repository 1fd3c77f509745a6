import { useLayoutEffect, useState } from "preact/hooks";
import { clearCredentials, hasCredentials, rejections } from "../api/client";
import { ErrorNotice, Spinner } from "../components/states";
import { useReply } from "../hooks/use-query";
import { Frame } from "./frame";
import { Login } from "./login";

// The rights of the user may change, and a cluster may become sharded.
const SESSION_MS = 3000;

/** Shows the login form until the server accepts the user, and then the views. */
export function App() {
  // Each login and logout increments `epoch`, which discards all data of the previous user.
  const [state, setState] = useState({ epoch: 0, needsLogin: false, expired: false });

  if (state.needsLogin) {
    const onLogin = () => setState({ epoch: state.epoch + 1, needsLogin: false, expired: false });
    return <Login expired={state.expired} onLogin={onLogin} />;
  }
  const endSession = (expired: boolean) => {
    clearCredentials();
    setState({ epoch: state.epoch + 1, needsLogin: true, expired });
  };
  return <SessionGate key={state.epoch} endSession={endSession} />;
}

function SessionGate({ endSession }: { endSession: (expired: boolean) => void }) {
  const session = useReply("session", {}, SESSION_MS);
  useLayoutEffect(() => rejections.subscribe(() => endSession(hasCredentials())), [endSession]);

  if (session.data) {
    const logOut = hasCredentials() ? () => endSession(false) : null;
    return <Frame session={session.data} logOut={logOut} />;
  }
  return (
    <main class="centered">
      {session.error ? <ErrorNotice error={session.error} retry={session.refresh} /> : <Spinner />}
    </main>
  );
}
