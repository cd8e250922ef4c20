// api-probe.mjs JSON: answers each input line, a path, with the status code of a request on a new connection, or with the error.
import http from 'node:http';
import https from 'node:https';
import { createInterface } from 'node:readline';

const { path: socketPath, ...target } = JSON.parse(process.argv[2]);
const { get } = target.ca === undefined ? http : https;

for await (const path of createInterface(process.stdin)) {
  const result = await new Promise((resolve) => {
    const options = {
      ...target,
      socketPath,
      path,
      agent: false,
      signal: AbortSignal.timeout(20_000),
    };
    get(options, (response) => resolve(response.resume().statusCode)).on('error', ({ message }) =>
      resolve(message),
    );
  });
  console.log(JSON.stringify(result));
}
