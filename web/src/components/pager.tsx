import { Icon } from "./icon";

export interface Paging {
  label: string;
  previous: (() => void) | null;
  next: (() => void) | null;
  loading?: boolean;
}

export function Pager({ paging }: { paging: Paging }) {
  const { label, previous, next, loading } = paging;
  // The buttons stay in the document while a page loads, so that they keep the keyboard focus.
  return (
    <div class={!previous && !next ? (loading ? "pager unseen" : "pager absent") : "pager"}>
      <button class="button" aria-disabled={!previous} onClick={() => previous?.()}>
        <Icon name="left" />
        Previous
      </button>
      <span class="muted small" aria-live="polite">
        {label}
      </span>
      <button class="button" aria-disabled={!next} onClick={() => next?.()}>
        Next
        <Icon name="right" />
      </button>
    </div>
  );
}
