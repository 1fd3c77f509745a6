// Runs beachd and beach for the tests, on free loopback ports and in temporary directories.
import assert from "node:assert/strict";
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import { join } from "node:path";

/** The longest wait for any state. It is generous, because sanitized builds are slow. */
export const TIMEOUT_MS = 60_000;

export function setting(name: string): string {
  const value = process.env[name];
  assert(value, `${name} is not set: run tests/server/inspector/inspector_browser_test.sh`);
  return value;
}

export function newDirectory(): string {
  return mkdtempSync(join(setting("BEACHDB_TEST_DIR"), "db-"));
}

/** Runs one of our programs to its end, and returns its output. */
export function run(program: string, args: string[], input = ""): string {
  const path = join(setting("BEACHDB_BIN_DIR"), program);
  return execFileSync(path, args, { input, encoding: "utf8", timeout: TIMEOUT_MS });
}

// Holds the programs that the tests have started and not yet killed.
const running = new Set<Program>();
process.on("exit", () => running.forEach((program) => program.signal("SIGKILL")));
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));

/** A program that runs in the background. */
export class Program {
  private output = "";
  private ended = false;
  private readonly child: ChildProcess;

  constructor(program: string, args: string[]) {
    const child = spawn(join(setting("BEACHDB_BIN_DIR"), program), args);
    for (const stream of [child.stdout, child.stderr]) {
      stream.on("data", (chunk: Buffer) => {
        this.output += chunk.toString();
        child.emit("output");
      });
    }
    child.on("close", () => {
      this.ended = true;
      child.emit("output");
    });
    running.add(this);
    this.child = child;
  }

  /** Waits until the output matches, and returns the first group of the match. */
  async printed(pattern: RegExp): Promise<string> {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    for (;;) {
      const match = pattern.exec(this.output);
      if (match) return match[1] ?? "";
      const failure = `the program did not print ${pattern.source}:\n${this.output}`;
      assert(!this.ended, failure);
      await once(this.child, "output", { signal }).catch(() => assert.fail(failure));
    }
  }

  signal(name: NodeJS.Signals): void {
    this.child.kill(name);
  }

  /** Kills the program. Fails if it had already ended, for example with a sanitizer's report. */
  async kill(): Promise<void> {
    running.delete(this);
    assert(!this.ended, `the program ended by itself:\n${this.output}`);
    this.child.kill("SIGKILL");
    await once(this.child, "close");
  }
}

export async function killAllPrograms(): Promise<void> {
  for (const program of running) await program.kill();
}

export class Server extends Program {
  port = "";
  httpPort = "";

  private constructor(
    readonly directory: string,
    options: Record<string, string>,
  ) {
    const all = { dir: directory, bind: "127.0.0.1", port: "0", "http-port": "0", ...options };
    super(
      "beachd",
      Object.entries(all).flatMap(([name, value]) => [`--${name}`, value]),
    );
  }

  static async start(options: Record<string, string> = {}, directory = newDirectory()) {
    const server = new Server(directory, options);
    server.port = await server.printed(/is ready.* port=(\d+) /);
    server.httpPort = await server.printed(/is ready.* http-port=(\d+) /);
    return server;
  }

  get url(): string {
    return `http://127.0.0.1:${this.httpPort}/inspector/`;
  }

  /** Repeats a command 20 times per second, and returns a function that stops it. */
  repeat(...command: string[]): () => void {
    const options = ["-h", "127.0.0.1", "-p", this.port, "-r", "-1", "-i", "0.05"];
    const client = spawn("redis-cli", [...options, ...command], { stdio: "ignore" });
    return () => client.kill();
  }

  /** Sends commands in the syntax of redis-cli, and fails if the server rejects one. */
  send(...commands: string[]): void {
    const output = execFileSync("redis-cli", ["-h", "127.0.0.1", "-p", this.port, "--no-raw"], {
      input: `${commands.join("\n")}\n`,
      encoding: "utf8",
      timeout: TIMEOUT_MS,
    });
    assert.doesNotMatch(output, /^\(error\)|^Invalid argument|^Could not connect/m);
  }
}

/** Returns a command that sets the keys PREFIX0000, PREFIX0001 and so on. */
export function setMany(prefix: string, count: number): string {
  const pairs = Array.from(
    { length: count },
    (_, index) => `${prefix}${String(index).padStart(4, "0")} value-of-${index}`,
  );
  return `MSET ${pairs.join(" ")}`;
}
