// Lint rules: those of typescript-eslint that know types, for the library; the usual ones for the
// scripts and tests around it.

import js from '@eslint/js';
import ts from 'typescript-eslint';

/** The folders of src/, from the bottom. */
const LAYERS = ['model', 'transport', 'job', 'client', 'worker', 'testing'];
const TIMERS = [
  'setTimeout',
  'clearTimeout',
  'setInterval',
  'clearInterval',
  'setImmediate',
  'performance',
];

/** A layer imports nothing from those above it or from the entry point, not even a type. */
function importsOnlyDownward(layer, index) {
  const above = [...LAYERS.slice(index + 1), 'index'].join('|');
  const pattern = {
    regex: String.raw`^(\.\./)+(${above})\b|^[./]+$|^holdfast$`,
    message: `${layer}/ may import only from: ${LAYERS.slice(0, index + 1).join(', ')}.`,
  };
  return {
    files: [`src/${layer}/**/*.ts`],
    rules: { 'no-restricted-imports': ['error', { patterns: [pattern] }] },
  };
}

export default ts.config(
  { ignores: ['dist/', 'src/generated/', 'node_modules/'] },
  js.configs.recommended,
  {
    files: ['src/**/*.ts'],
    extends: [ts.configs.strictTypeChecked],
    languageOptions: { parserOptions: { project: './tsconfig.json' } },
    rules: {
      '@typescript-eslint/explicit-function-return-type': [
        'error',
        { allowExpressions: true, allowTypedFunctionExpressions: true },
      ],
      '@typescript-eslint/restrict-template-expressions': ['error', { allowNumber: true }],
      '@typescript-eslint/consistent-type-imports': 'error',
      '@typescript-eslint/no-confusing-void-expression': [
        'error',
        { ignoreArrowShorthand: true, ignoreVoidReturningFunctions: true },
      ],
      'max-lines': ['error', 800],
    },
  },
  {
    files: ['**/*.mjs', '**/*.cjs'],
    languageOptions: {
      globals: {
        AbortController: 'readonly',
        Buffer: 'readonly',
        console: 'readonly',
        performance: 'readonly',
        process: 'readonly',
        Response: 'readonly',
        setImmediate: 'readonly',
        setTimeout: 'readonly',
        URL: 'readonly',
      },
    },
  },
  {
    // Client lists every call with its documentation.
    files: ['src/client/client.ts'],
    rules: { 'max-lines': 'off' },
  },
  {
    files: ['src/**/*.ts'],
    // FakeHoldfast follows a test's fake timers.
    ignores: ['src/testing/fake_*'],
    rules: {
      'no-restricted-globals': [
        'error',
        ...TIMERS.map((name) => ({ name, message: 'Import it from model/real_time.' })),
      ],
    },
  },
  LAYERS.map(importsOnlyDownward),
  {
    files: ['src/**/*.ts'],
    ignores: ['src/index.ts', ...LAYERS.map((layer) => `src/${layer}/**`)],
    rules: {
      'no-restricted-syntax': [
        'error',
        { selector: 'Program', message: `Move this file into a layer: ${LAYERS.join(', ')}.` },
      ],
    },
  },
);
