// The bundles find this package's directory by this entry point.
export { createDaemonProgram } from './program.ts';
