// Provides the building blocks that all views share.
import type { ComponentChildren } from "preact";
import { Icon } from "./icon";

interface Titled {
  title: string;
  subtitle?: ComponentChildren;
  actions?: ComponentChildren;
  children?: ComponentChildren;
}

export function PageHeader({ title, subtitle, actions, children }: Titled) {
  return (
    <div class="page-header">
      <div>
        {children}
        <h1>{title}</h1>
        {subtitle && <p class="muted">{subtitle}</p>}
      </div>
      {actions && <div class="actions">{actions}</div>}
    </div>
  );
}

export function Card({ title, subtitle, actions, children }: Titled) {
  return (
    <section class="card" aria-label={title}>
      <div class="card-header">
        <div>
          <h2>{title}</h2>
          {subtitle && <p class="muted small">{subtitle}</p>}
        </div>
        {actions && <div class="actions">{actions}</div>}
      </div>
      {children}
    </section>
  );
}

/** States the health of something in one sentence. `level` is ok, warning or error. */
export function Headline(props: { level: string; text: string; children?: ComponentChildren }) {
  const tone = props.level === "ok" || props.level === "error" ? props.level : "warning";
  return (
    <section class={`headline tone-${tone}`} aria-label="Health">
      <span class="headline-icon">
        <Icon name={tone === "ok" ? "check" : "alert"} />
      </span>
      <div>
        <h2 aria-live="polite">{props.text}</h2>
        {props.children}
      </div>
    </section>
  );
}

export type Fact = [name: string, value: ComponentChildren];

/** Lists names with values, and omits the values that are undefined. */
export function Facts({ facts, kind = "facts" }: { facts: Fact[]; kind?: "facts" | "stats" }) {
  return (
    <dl class={kind}>
      {facts
        .filter(([, value]) => value !== undefined)
        .map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
    </dl>
  );
}

export function Badge(props: { tone?: string | undefined; children: ComponentChildren }) {
  return <span class={`badge tone-${props.tone ?? "neutral"}`}>{props.children}</span>;
}

export function Meter(props: { fraction: number; label: string; tone?: string }) {
  const value = Math.round(Math.min(Math.max(props.fraction, 0), 1) * 100);
  return (
    <span
      class={`meter tone-${props.tone ?? "info"}`}
      role="meter"
      aria-label={props.label}
      aria-valuenow={value}
    >
      <span style={{ width: `${value}%` }} />
    </span>
  );
}

/** Lets a wide table scroll sideways, also with the keyboard. */
export function DataTable(props: { label: string; children: ComponentChildren }) {
  return (
    <div class="table-scroll" role="group" aria-label={props.label} tabIndex={0}>
      <table class="data">{props.children}</table>
    </div>
  );
}
