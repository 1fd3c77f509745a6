import type { Verdict } from "../api/types";
import { Icon, type IconName } from "../components/icon";
import { useStore } from "../hooks/use-store";
import { href } from "../lib/route";
import { useSession } from "./session";
import { theme, toggleTheme } from "./theme";

export const SECTIONS: { view: string; title: string; icon: IconName }[] = [
  { view: "overview", title: "Overview", icon: "pulse" },
  { view: "tree", title: "LSM tree", icon: "layers" },
  { view: "keys", title: "Keys", icon: "key" },
  { view: "cluster", title: "Cluster", icon: "nodes" },
  { view: "events", title: "Events", icon: "list" },
  { view: "clients", title: "Clients", icon: "plug" },
  { view: "commands", title: "Commands", icon: "bars" },
  { view: "queues", title: "Queues", icon: "inbox" },
  { view: "indexes", title: "Indexes", icon: "search" },
  { view: "shards", title: "Shards", icon: "slots" },
];

// The keys 1 to 9 open the first views.
const DIGIT_KEYS = 9;

const MODES: Record<string, string> = {
  server: "Server",
  cluster: "Cluster node",
  directory: "Directory, read-only",
};

interface Props {
  section: string;
  verdict: Verdict | undefined;
  lost: boolean;
  logOut: (() => void) | null;
}

function health(verdict: Verdict | undefined, lost: boolean): [tone: string, text: string] {
  if (lost) return ["error", "Offline"];
  if (!verdict) return ["neutral", "Loading"];
  if (verdict.level === "ok") return ["ok", "Healthy"];
  return verdict.level === "error" ? ["error", "Problem"] : ["warning", "Warning"];
}

export function Sidebar({ section, verdict, lost, logOut }: Props) {
  const session = useSession();
  const dark = useStore(theme) === "dark";
  const [tone, text] = health(verdict, lost);
  const themeLabel = dark ? "Switch to the light theme" : "Switch to the dark theme";
  const sections = SECTIONS.filter(({ view }) => view !== "shards" || session.sharded);
  return (
    <header class="sidebar">
      <div class="brand">
        <img src="icon.svg" alt="" width={30} height={30} />
        <span>
          <strong>BeachDB</strong>
          <small>Inspector</small>
        </span>
      </div>
      <nav aria-label="Views">
        {sections.map(({ view, title, icon }, index) => (
          <a
            key={view}
            href={href(view)}
            aria-current={view === section ? "page" : undefined}
            aria-keyshortcuts={index < DIGIT_KEYS ? String(index + 1) : undefined}
          >
            <Icon name={icon} />
            {title}
            {index < DIGIT_KEYS && <kbd aria-hidden="true">{index + 1}</kbd>}
          </a>
        ))}
      </nav>
      <div class="about">
        <strong>{MODES[session.mode] ?? session.mode}</strong>
        {session.directory !== null && <span>{session.directory}</span>}
        <span>Version {session.version}</span>
        {session.login && <span>Logged in as {session.user}</span>}
      </div>
      <div class="sidebar-actions">
        <a class={`health tone-${tone}`} href={href("overview")} title={verdict?.summary}>
          <span class="dot" />
          {text}
        </a>
        <button
          class="icon-button"
          aria-label={themeLabel}
          title={themeLabel}
          onClick={toggleTheme}
        >
          <Icon name={dark ? "sun" : "moon"} />
        </button>
        {logOut && (
          <button class="icon-button" aria-label="Log out" title="Log out" onClick={logOut}>
            <Icon name="exit" />
          </button>
        )}
      </div>
    </header>
  );
}
