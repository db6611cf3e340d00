// tools/site in a small repository, with and without mistakes.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';

const FILES = {
  'README.md': '# Home\n',
  'docs/README.md': '# Manual\n\n## Start\n\n- [Guide](guide.md): a guide\n\n## Reference\n',
  'docs/guide.md': '# Guide\n',
};

function run(t, files, ...flags) {
  const root = mkdtempSync(join(tmpdir(), 'holdfast-site-'));
  t.after(() => rmSync(root, { recursive: true }));
  for (const path of ['tools/site', 'tools/usage.sh', 'tools/manual']) {
    cpSync(path, join(root, path), { recursive: true });
  }
  for (const [path, text] of Object.entries({ ...FILES, ...files })) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  const done = spawnSync('tools/site', ['--quick', ...flags], { cwd: root, encoding: 'utf8' });
  return { ...done, read: (path) => readFileSync(join(root, path), 'utf8') };
}

test('pages look as on GitHub, and links may leave docs/', (t) => {
  const { status, stderr, read } = run(t, {
    'docs/guide.md': `# Guide

[a](#max_jobs----flag-c) [b](#twice-1) [c](../a/FORMAT.md#rows)
[d](../a/b.proto "title") [e](../a) [f][]

## \`max_jobs\` & \`--flag\`: C++

## Twice

## Twice

| code |
| --- |
| \`x \\| y\` |

[f]: ../a/c.py
`,
    'docs/reference/guide.md': '# Edge cases\n',
    'a/FORMAT.md': '# Format\n\n## Rows\n',
    'a/b.proto': '// [not](a/link)\n',
    'a/c.py': '',
  });
  assert.equal(status, 0, stderr);
  const page = read('dist/site/docs/guide.html');
  assert.match(page, /<code>x \| y<\/code>/);
  assert.match(page, /href="..\/a\/b.proto.html"/);
  assert.match(page, /href="reference\/guide.html"/);
  assert.match(read('dist/site/a/b.proto.html'), /\[not\]\(a\/link\)/);
});

test('llms.txt follows the index, and links to pages in Markdown', (t) => {
  const details = '# Edge cases\n\n## Limits\n\n```sh\n## a comment\n```\n\n## Errors\n';
  const { status, stderr, read } = run(t, {
    'README.md': '# Home\n\nA queue\nfor <!-- figure -->jobs.\n\nMore.\n',
    'docs/README.md': `${FILES['docs/README.md'].replace('a guide', 'a long\n  guide')}
## Details

- [Edge cases](reference/guide.md)
`,
    'docs/reference/guide.md': details,
  });
  assert.equal(status, 0, stderr);
  const expected = `# Home

> A queue for jobs.

## Start

- [Guide](docs/guide.md): a long guide

## Optional

- [Edge cases](docs/reference/guide.md): Limits; Errors
`;
  assert.equal(read('dist/site/llms.txt'), expected);
  assert.equal(read('dist/site/docs/reference/guide.md'), details);
});

for (const [mistake, files, message] of [
  ['a broken link', { 'docs/guide.md': '# Guide\n\n[a](gone.md)\n' }, /gone\.md/],
  ['a broken link to code', { 'docs/guide.md': '# Guide\n\n[a](../gone.py)\n' }, /gone\.py/],
  ['a broken anchor', { 'README.md': '# Home\n\n[a](docs/guide.md#gone)\n' }, /anchor '#gone'/],
  ['a page that is not in the index', { 'docs/new.md': '# New\n' }, /does not list docs\/new\.md/],
]) {
  test(`the build fails on ${mistake}`, (t) => {
    const { status, stderr } = run(t, files);
    assert.equal(status, 1);
    assert.match(stderr, message);
  });
}

test('the build leaves a folder with other files alone', (t) => {
  const { status, read } = run(t, { 'mine/notes': 'kept' }, '--out', 'mine');
  assert.deepEqual([status, read('mine/notes')], [2, 'kept']);
});

test('--words counts only prose that is written by hand', (t) => {
  const page = `# Guide

Two [words](README.md).

\`\`\`sh
some code
\`\`\`

<!-- Generated from a table. Do not edit. -->
Many more words.
<!-- End of generated code. -->

| last |
| --- |
`;
  assert.match(run(t, { 'docs/guide.md': page }, '--words').stdout, /^Start +2 +5 +2$/m);
});
