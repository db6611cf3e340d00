// Collects the warnings that the library logs during a test.

/** Returns a function that takes the warnings so far, each as `QUEUE CODE` or `CODE`. */
export function collectWarnings(t) {
  const found = [];
  t.mock.method(console, 'warn', (line) => {
    const [, queue, code] =
      /^holdfast: warning: (?:queue (\S+): )?.*\. \[(\w+)\]$/.exec(line) ?? [];
    if (code !== undefined) found.push(queue ? `${queue} ${code}` : code);
  });
  return () => found.splice(0);
}

/** For `assert.rejects`. */
export function rejection(code) {
  const facts = { reason: 'WARNING_REJECTED', code: 'FAILED_PRECONDITION', outcomeKnown: true };
  return { ...facts, retryable: false, message: new RegExp(`\\[${code}\\]$`) };
}
