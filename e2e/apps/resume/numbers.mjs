// What every backend here streams: 1, 2, 3 and so on, until the process gets SIGUSR2.
import { setTimeout } from 'node:timers/promises';

const enough = new AbortController();
process.on('SIGUSR2', () => enough.abort());

export async function* numbers() {
  console.log('request');
  let n = 0;
  while (!enough.signal.aborted) {
    yield ++n;
    await setTimeout(20);
  }
  console.log('sent', n);
}
