// Alertmanager's receiver. It prints each notification as one line.
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';

createServer(async (request, response) => {
  console.log(JSON.stringify(JSON.parse(await text(request))));
  response.end();
}).listen(Number(process.argv[2]), '127.0.0.1');
