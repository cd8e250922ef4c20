const TICK_MS = 200;

/** Calls the listener five times a second until the signal is aborted. */
export function onTicks(listener: () => void, signal: AbortSignal): void {
  const timer = setInterval(listener, TICK_MS);
  signal.addEventListener('abort', () => clearInterval(timer));
}
