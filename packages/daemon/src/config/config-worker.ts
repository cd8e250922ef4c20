import { parentPort } from 'node:worker_threads';
import { type ConfigAnswer, type ConfigJob, runJob } from './config-jobs.ts';
import { ConfigError } from './fault.ts';

/** The main thread formats, logs and sends each one. */
const faultsMax = 100;

function answer(job: ConfigJob): ConfigAnswer {
  try {
    return { result: runJob(job) };
  } catch (error) {
    if (error instanceof ConfigError) return { faults: error.faults.slice(0, faultsMax) };
    throw error;
  }
}

parentPort!.on('message', (job: ConfigJob) => parentPort!.postMessage(answer(job)));
