import type { Store } from "./store";

/** Runs once, and returns the milliseconds until the next run, or null to wait for `refresh`. */
export type Task = () => Promise<number | null>;

/** Calls `callback` after `ms` milliseconds, and returns a function that cancels the call. */
export type Schedule = (callback: () => void, ms: number) => () => void;

const scheduleWithTimer: Schedule = (callback, ms) => {
  const timer = setTimeout(callback, ms);
  return () => clearTimeout(timer);
};

/**
 * Repeats a task. Runs never overlap, so a slow server gets fewer requests. A run that is due
 * while `visible` is false waits until it becomes true. The task must not throw.
 */
export class Poller {
  private due = true;
  private running = false;
  private stopped = false;
  private cancelTimer: (() => void) | undefined;
  private readonly unsubscribe: () => void;

  constructor(
    private readonly task: Task,
    private readonly visible: Store<boolean>,
    private readonly schedule: Schedule = scheduleWithTimer,
  ) {
    this.unsubscribe = visible.subscribe(() => this.runIfDue());
    this.runIfDue();
  }

  /** Runs the task as soon as possible. */
  refresh(): void {
    this.due = true;
    this.runIfDue();
  }

  stop(): void {
    this.stopped = true;
    this.cancelTimer?.();
    this.unsubscribe();
  }

  private runIfDue(): void {
    if (!this.due || this.running || this.stopped || !this.visible.get()) return;
    this.cancelTimer?.();
    this.due = false;
    this.running = true;
    void this.task().then((delay) => {
      this.running = false;
      if (this.stopped) return;
      if (this.due) this.runIfDue();
      else if (delay !== null) this.cancelTimer = this.schedule(() => this.refresh(), delay);
    });
  }
}
