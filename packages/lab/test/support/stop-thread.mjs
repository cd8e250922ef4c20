// Stops one thread of another process, for as long as this one runs.
import koffi from 'koffi';

const PTRACE_SEIZE = 0x4206;
const PTRACE_INTERRUPT = 0x4207;
const ptrace = koffi.load('libc.so.6').func('long ptrace(int, int, void *, void *)');

for (const request of [PTRACE_SEIZE, PTRACE_INTERRUPT]) {
  if (ptrace(request, Number(process.argv[2]), null, null) < 0)
    throw new Error(`ptrace: errno ${koffi.errno()}`);
}
console.log('stopped');
process.stdin.resume();
