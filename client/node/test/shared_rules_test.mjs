// The rules that all libraries share, by the cases in client/rules/.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { test } from 'node:test';

const load = createRequire(import.meta.url);
const { POLICY_KNOWN_MS, RetryRules } = load('../dist/modules/worker/backoff.js');
const { StepNames, kickCommand } = load('../dist/modules/job/workflow/step_names.js');
const { extend } = load('../dist/modules/job/workflow/step_key.js');

function forCases(file, kind, check) {
  test(`${file}: ${kind}`, async () => {
    const text = readFileSync(new URL(`../../rules/${file}`, import.meta.url), 'utf8');
    const lines = text.replaceAll('~', 'x'.repeat(100)).split('\n');
    const rows = lines.filter((line) => line.startsWith(`${kind} | `));
    assert.notEqual(rows.length, 0);
    for (const row of rows) {
      const cells = row.split(' | ').slice(1);
      const [actual, expected] = await check(...cells.map((one) => (isNaN(one) ? one : +one)));
      assert.deepEqual(actual, expected, row);
    }
  });
}

const span = (seconds) => ({ seconds: BigInt(seconds), nanos: 0 });
const rulesOf = (queue, options) => new RetryRules({ call: async () => queue }, options, () => 0.5);

forCases('retries.txt', 'wait', (first, longest, multiplierPercent, countedFailures, wait) => {
  const retryPolicy = { backoffMin: span(first), backoffMax: span(longest), multiplierPercent };
  const policy = { serverDecides: true, retryPolicy };
  return [rulesOf({}, {}).backoffMs({ countedFailures }, policy), wait * 1_000];
});

forCases('retries.txt', 'own', (countedFailures, wait) => [
  rulesOf({}, {}).backoffMs({ countedFailures }, { serverDecides: false }),
  wait * 1_000,
]);

forCases('retries.txt', 'last', async (limit, own, countedFailures, countedLosses, isLast) => {
  const queue = { retryPolicy: { maxAttempts: limit }, retryPolicyIsDefault: true };
  const job = { queue: 'q', countedFailures, countedLosses };
  return [await rulesOf(queue, { maxAttempts: own }).isLastAttempt(job), isLast === 'yes'];
});

forCases('retries.txt', 'decides', async (maxAttempts, first, isDefault, chosen, who) => {
  const retryPolicy = { maxAttempts, backoffMin: span(first) };
  const queue = { retryPolicy, retryPolicyIsDefault: isDefault === 'yes' };
  const policy = await rulesOf(queue, chosen === 'yes' ? { maxAttempts: 9 } : {}).read('q');
  return [policy.serverDecides, who === 'server'];
});

forCases('retries.txt', 'cache | node', (_, seconds) => [POLICY_KNOWN_MS, seconds * 1_000]);

forCases('steps.txt', 'names', (wanted, given) => {
  const names = new StepNames();
  return [wanted.split(' ').map((name) => names.claim(name)), given.split(' ')];
});

forCases('steps.txt', 'key', (base, name, key) => [extend(String(base), name), key]);

forCases('steps.txt', 'kick', (name, command) => [kickCommand(7, name), command]);
