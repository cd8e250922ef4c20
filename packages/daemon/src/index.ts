export * from './config/index.ts';
export { main } from './main.ts';
export { createDaemonProgram } from './program.ts';
export { EXIT, type ExitCode } from './runtime/exit-codes.ts';
