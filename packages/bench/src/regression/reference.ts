/** Nanoseconds of CPU that this process has used: on a shared machine the only time that repeats. */
export function cpuNs(): number {
  const { user, system } = process.cpuUsage();
  return 1000 * (user + system);
}

/** More than a processor's own cache, as a table of flows is; and what stays in the innermost one, as a codec's data does. */
const words = {
  memory: new Uint32Array(1 << 22).map((_, i) => Math.imul(i, 0x9e3779b1)),
  arithmetic: new Uint32Array(1 << 10).map((_, i) => Math.imul(i, 0x9e3779b1)),
};
const steps = { memory: 400_000, arithmetic: 4_000_000 };

/** What work waits for most. */
export type Bound = keyof typeof words;

/**
 * CPU nanoseconds of a step of work that no change of the program touches: a word of an array, mixed and put back. What slows a
 * shared machine down slows it down as well.
 */
export function referenceNs(bound: Bound): number {
  const array = words[bound];
  const count = steps[bound];
  const begin = cpuNs();
  let at = 1;
  for (let step = 0; step < count; step += 1) {
    const place = at & (array.length - 1);
    at = Math.imul(at ^ array[place]!, 0x85ebca6b);
    at ^= at >>> 15;
    array[place] = at;
  }
  return (cpuNs() - begin) / count;
}
