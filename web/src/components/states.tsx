// Provides the components for data that is loading, absent, forbidden or broken.
import type { ComponentChildren } from "preact";
import type { ApiError } from "../api/client";
import type { Query } from "../hooks/use-query";
import { sentence } from "../lib/format";
import { Icon, type IconName } from "./icon";

export function Spinner() {
  return <div class="spinner" role="status" aria-label="Loading" />;
}

export function Empty(props: { icon: IconName; title: string; children?: ComponentChildren }) {
  return (
    <div class="empty">
      <Icon name={props.icon} />
      <strong>{props.title}</strong>
      {props.children && <p>{props.children}</p>}
    </div>
  );
}

export function Notice(props: {
  tone: "info" | "warning" | "error";
  title: string;
  retry?: () => void;
  children?: ComponentChildren;
}) {
  return (
    <div class={`notice tone-${props.tone}`} role={props.tone === "error" ? "alert" : undefined}>
      <Icon name={props.tone === "info" ? "info" : "alert"} />
      <div>
        <strong>{props.title}</strong>
        {props.children && <p>{props.children}</p>}
      </div>
      {props.retry && (
        <button class="button" onClick={props.retry}>
          Retry now
        </button>
      )}
    </div>
  );
}

/** Says which right the user needs. `subject` completes the sentence "Only ... may see". */
export function NeedsRight({ right, subject }: { right: "admin" | "reads_all"; subject: string }) {
  const who = right === "admin" ? "an admin" : "a user who may read all keys";
  return (
    <Empty icon="lock" title="You do not have permission">
      Only {who} may see {subject}.
    </Empty>
  );
}

function titleOf(error: ApiError): string {
  if (error.status === 503) return "The server is starting or busy";
  if (error.status === 0) return "Cannot reach the server";
  return error.message.startsWith("corruption") ? "The data is damaged" : "The request failed";
}

export function ErrorNotice({ error, retry }: { error: ApiError; retry: () => void }) {
  if (error.status === 403) {
    return (
      <Empty icon="lock" title="You do not have permission">
        {sentence(error.message)}
      </Empty>
    );
  }
  return (
    <Notice tone={error.temporary ? "warning" : "error"} title={titleOf(error)} retry={retry}>
      {sentence(error.message)} {error.temporary && "The page keeps trying."}
    </Notice>
  );
}

/** Shows the result of a query, or a spinner or an error in its place. */
export function Loaded<T>(props: { query: Query<T>; children: (data: T) => ComponentChildren }) {
  const { data, error, refresh } = props.query;
  if (data === undefined) {
    return error ? <ErrorNotice error={error} retry={refresh} /> : <Spinner />;
  }
  return (
    <>
      {error?.status === 503 && <ErrorNotice error={error} retry={refresh} />}
      {props.children(data)}
    </>
  );
}
