// Limits how often something is done, however often it is asked for.

/** Returns a function that acts at once. Calls during the act or the pause after it cause one more act, when the pause has ended. */
export function paced(pauseMilliseconds, act) {
  let isBusy = false;
  let isWanted = false;
  return async () => {
    isWanted = true;
    if (isBusy) return;
    isBusy = true;
    try {
      while (isWanted) {
        isWanted = false;
        const began = performance.now();
        await act();
        const pause = Math.max(pauseMilliseconds, performance.now() - began); // a slow act takes at most half of the time
        await new Promise(next => setTimeout(next, pause));
      }
    } finally {
      isBusy = false;
    }
  };
}
