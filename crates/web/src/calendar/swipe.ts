// Swiping sideways on a touch screen.

const DISTANCE_MIN = 60;

/** Calls `go` with 1 for a swipe to the left, and -1 for one to the right. */
export const swipe = (go: (step: number) => void) => (element: HTMLElement) => {
  const stop = new AbortController();
  const options = { passive: true, signal: stop.signal };
  let start: Touch | undefined;
  element.addEventListener('touchstart', ({ touches }) => {
    // Two fingers zoom.
    start = touches.length === 1 ? touches[0] : undefined;
  }, options);
  element.addEventListener('touchend', ({ changedTouches: [end] }) => {
    if (!start || !end || (visualViewport?.scale ?? 1) > 1) return;
    const [dx, dy] = [end.clientX - start.clientX, end.clientY - start.clientY];
    if (Math.abs(dx) > Math.max(DISTANCE_MIN, 2 * Math.abs(dy))) go(dx < 0 ? 1 : -1);
  }, options);
  return () => stop.abort();
};
