import type { Logger } from './logger.ts';

/**
 * Takes over the warnings of Node.js in all threads. It would print them as plain text between the log's JSON lines.
 *
 * @returns a function that sets the logger; earlier warnings wait for it
 */
export function captureRuntimeWarnings(): (logger: Logger) => void {
  const early: string[] = [];
  let report = (warning: string): void => void early.push(warning);
  process.removeAllListeners('warning');
  process.on('warning', (warning) => report(warning.stack ?? String(warning)));
  // A thread prints its warnings to this stream, with those of the threads that it has started.
  process.on('worker', ({ stderr }) => {
    stderr.unpipe(process.stderr);
    stderr.on('data', (text: Buffer) => report(String(text).trimEnd())).resume();
  });
  return (logger) => {
    report = (warning) => logger.warn({ warning }, 'Node.js reported a warning');
    for (const warning of early.splice(0)) report(warning);
  };
}
