// Provides the controls that select what a view shows.
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { Icon, type IconName } from "./icon";

export function Tabs(props: {
  label: string;
  current: string;
  tabs: [id: string, title: string][];
  link: (id: string) => string;
}) {
  return (
    <nav class="tabs" aria-label={props.label}>
      {props.tabs.map(([id, title]) => (
        <a key={id} href={props.link(id)} aria-current={id === props.current ? "true" : undefined}>
          {title}
        </a>
      ))}
    </nav>
  );
}

export function Choice<Id extends string>(props: {
  label: string;
  current: Id;
  options: [id: Id, title: ComponentChildren][];
  choose: (id: Id) => void;
}) {
  return (
    <div class="chips" role="group" aria-label={props.label}>
      {props.options.map(([id, title]) => (
        <button
          key={id}
          class="chip"
          aria-pressed={id === props.current}
          onClick={() => props.choose(id)}
        >
          {title}
        </button>
      ))}
    </div>
  );
}

export function IconButton(props: { icon: IconName; label: string; onClick: () => void }) {
  return (
    <button
      type="button"
      class="icon-button"
      aria-label={props.label}
      title={props.label}
      onClick={props.onClick}
    >
      <Icon name={props.icon} />
    </button>
  );
}

export function SearchField(props: { label: string; value: string; edit: (text: string) => void }) {
  return (
    <label class="search">
      <Icon name="search" />
      <input
        type="search"
        aria-label={props.label}
        aria-keyshortcuts="/"
        placeholder={props.label}
        value={props.value}
        spellcheck={false}
        autocapitalize="off"
        autocomplete="off"
        onInput={(event) => props.edit(event.currentTarget.value)}
      />
    </label>
  );
}

/** Holds the text of a field while the user edits it, and follows changes of `value`. */
export function useDraft(value: string): [string, (text: string) => void] {
  const [draft, setDraft] = useState({ value, text: value });
  useLayoutEffect(() => setDraft({ value, text: value }), [value]);
  return [draft.value === value ? draft.text : value, (text) => setDraft({ value, text })];
}

/** Moves the focus among the links of a list when the user presses an arrow key, Home or End. */
export function moveFocus(event: KeyboardEvent, columns = 1): void {
  if (!(event.currentTarget instanceof HTMLElement) || event.altKey) return;
  const links = [...event.currentTarget.querySelectorAll("a")];
  const index = links.findIndex((link) => link === document.activeElement);
  const targets: Record<string, number> = {
    ArrowLeft: index - 1,
    ArrowRight: index + 1,
    ArrowUp: index - columns,
    ArrowDown: index + columns,
    Home: 0,
    End: links.length - 1,
  };
  const target = targets[event.key];
  if (target === undefined) return;
  event.preventDefault();
  links[target]?.focus();
}
