// What every backend here streams: 1, 2, 3 and so on, until the process gets SIGUSR2.
import { setTimeout } from 'node:timers/promises';

let isEnough = false;
process.on('SIGUSR2', () => { isEnough = true; });

export async function* numbers() {
  console.log('request');
  let n = 0;
  while (!isEnough) {
    yield ++n;
    await setTimeout(20);
  }
  console.log('sent', n);
}
