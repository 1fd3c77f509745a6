import { runs } from "../lib/escaped";

// Beyond this many runs, one element per run would make the page slow.
const RUNS_MAX = 200;

/** Shows a key or a value as text, and tints the bytes that are not printable. */
export function EscapedText({ text }: { text: string }) {
  if (text === "") return <span class="muted">(empty)</span>;
  const parts = runs(text);
  return (
    <bdi class="escaped" dir="ltr">
      {parts.length > RUNS_MAX
        ? text
        : parts.map((run) => (run.binary ? <span class="binary">{run.text}</span> : run.text))}
    </bdi>
  );
}

export function KeyRange({ from, to }: { from: string; to: string }) {
  return (
    <>
      <EscapedText text={from} /> <span class="muted">to</span> <EscapedText text={to} />
    </>
  );
}
