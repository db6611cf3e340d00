// The lint keeps the layers of src/ in order.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { ESLint } from 'eslint';
import ts from 'typescript-eslint';

const eslint = new ESLint({
  cwd: fileURLToPath(new URL('..', import.meta.url)),
  // The files below do not exist, so the compiler does not know them.
  overrideConfig: ts.configs.disableTypeChecked,
});
const UPWARD = ['no-restricted-imports'];

for (const [file, imported, expected] of [
  ['model/new.ts', '../transport/nodes', UPWARD],
  ['model/new.ts', '../generated/holdfast/v1/job', []],
  ['transport/new.ts', '../job/events', UPWARD],
  ['job/renewal/new.ts', '../../client/client', UPWARD],
  ['client/new.ts', '../worker/worker', UPWARD],
  ['worker/new.ts', '../client/client', []],
  ['worker/new.ts', '../testing/fake_state', UPWARD],
  ['worker/new.ts', '..', UPWARD],
  ['testing/new.ts', '../index', UPWARD],
  ['index.ts', './testing/fake_holdfast', []],
  ['new.ts', './model/values', ['no-restricted-syntax']],
]) {
  test(`${file} ${expected.length > 0 ? 'may not' : 'may'} import ${imported}`, async () => {
    const source = `import type { A } from '${imported}';\nexport type B = A;\n`;
    const [{ messages }] = await eslint.lintText(source, { filePath: `src/${file}` });
    assert.deepEqual(
      messages.map(({ ruleId }) => ruleId),
      expected,
    );
  });
}
