// Opens the inspector in Chromium, and checks the rules that hold for every test: the page causes no
// console error and no violation of its CSP, and it sends only GET requests, only to its own
// origin, and only to documented routes.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type Browser, chromium, type Locator, type Page, type Request } from "playwright-core";
import { setting, TIMEOUT_MS } from "./programs";

export const PHONE_WIDTH = 360;
const FILES = ["", "app.js", "app.css", "icon.svg"];

function documentedPaths(): string[] {
  const reference = join(setting("BEACHDB_SOURCE_DIR"), "docs/internals/http-inspector.md");
  const headings = readFileSync(reference, "utf8").matchAll(/^## `\/inspector\/(api\/\w+)`$/gm);
  return [...FILES, ...Array.from(headings, ([, path]) => path ?? "")];
}

export function launchBrowser(): Promise<Browser> {
  return chromium.launch({
    executablePath: setting("CHROMIUM"),
    args: ["--disable-gpu", "--disable-quic"],
  });
}

export class Tab {
  private readonly paths = documentedPaths();
  private problems: string[] = [];
  private expectedFailures: RegExp | undefined;
  private base = "";

  private constructor(readonly page: Page) {}

  static async create(browser: Browser): Promise<Tab> {
    const page = await browser.newPage({ reducedMotion: "reduce" });
    const tab = new Tab(page);
    page.setDefaultTimeout(TIMEOUT_MS);
    page.on("request", (request) => tab.checkRequest(request));
    page.on("pageerror", (error) => tab.problems.push(`exception: ${error.message}`));
    page.on("dialog", (dialog) => {
      tab.problems.push(`dialog: ${dialog.message()}`);
      void dialog.dismiss();
    });
    page.on("console", (message) => {
      const text = message.text();
      const expected = text.startsWith("Failed to load") && tab.expectedFailures?.test(text);
      if (message.type() === "error" && !expected) tab.problems.push(`console: ${text}`);
    });
    await page.addInitScript(() => {
      addEventListener("securitypolicyviolation", (event) => {
        console.error(`CSP violation: ${event.violatedDirective}`);
      });
    });
    return tab;
  }

  /**
   * Opens a deep link, of which `fragment` is the part after "#/". Loading a page is slow, so the
   * tab keeps the current page if it comes from the same server.
   */
  async open(base: string, fragment = ""): Promise<void> {
    this.base = base;
    await this.page.goto(`${base}#/${fragment}`);
  }

  /** Leaves the page, so that it stops polling a server that is about to end. */
  async leave(): Promise<void> {
    await this.page.goto("about:blank");
    this.expectedFailures = undefined;
    assert.deepEqual(this.problems.splice(0), []);
  }

  /** Changes the view without loading the page again. */
  async go(fragment: string): Promise<void> {
    await this.page.evaluate((hash) => (location.hash = hash), `#/${fragment}`);
  }

  /** Allows the browser's own messages about failed requests, until the tab leaves the page. */
  expectFailedRequests(pattern: RegExp): void {
    this.expectedFailures = pattern;
  }

  /** Runs some steps with the screen of a small phone. */
  async onPhone(steps: () => Promise<void>): Promise<void> {
    const size = this.page.viewportSize();
    await this.page.setViewportSize({ width: PHONE_WIDTH, height: 740 });
    await steps();
    if (size) await this.page.setViewportSize(size);
  }

  /** Runs a test, and then fails if the page broke a rule. */
  async check(test: () => Promise<void>): Promise<void> {
    try {
      await test();
      assert.deepEqual(this.problems, []);
    } catch (error) {
      // The cause comes first, and the page is one line, so that a shortened log still has both.
      const page = await this.page.locator("body").innerText();
      console.log(String(error), this.problems, page.replace(/\s+/g, " "));
      throw error;
    } finally {
      await this.page.unrouteAll();
      this.problems = [];
    }
  }

  region(name: string): Locator {
    return this.page.getByRole("region", { name, exact: true });
  }

  link(name: string | RegExp): Locator {
    return this.page.getByRole("link", { name, exact: true });
  }

  button(name: string): Locator {
    return this.page.getByRole("button", { name, exact: true });
  }

  /** Waits until the page, or a part of it, shows a text. */
  async sees(text: string | RegExp, within: Locator = this.page.locator("body")): Promise<void> {
    await within.filter({ hasText: text }).first().waitFor();
  }

  private checkRequest(request: Request): void {
    const [address = ""] = request.url().split(/[?#]/);
    const documented = this.paths.some((path) => address === this.base + path);
    if (request.method() !== "GET" || !documented) {
      this.problems.push(`request: ${request.method()} ${request.url()}`);
    }
  }
}

/** Declares a test that gets the tab. Tests run one after another. */
export type Scenario = (name: string, body: (tab: Tab) => Promise<void>) => Promise<void>;
