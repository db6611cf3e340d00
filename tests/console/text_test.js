// The console's parsers and formatters, without a browser.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bodyText, decodeBody, encodeBody, indentJson } from '../../console/web/lib/body.js';
import { parseAttributes } from '../../console/web/lib/filter.js';
import {
  exactSpan,
  parseCount,
  parseDuration,
  parseRate,
  rate,
  span,
  typedName,
  visibleName,
} from '../../console/web/lib/format.js';

test('indenting JSON changes only white space outside strings', () => {
  assert.equal(
    indentJson('{"id":12345678901234567890, "a":[1.10,{}],"s":"\\"{ ,:"}'),
    '{\n  "id": 12345678901234567890,\n  "a": [\n    1.10,\n    {}\n  ],\n  "s": "\\"{ ,:"\n}',
  );
  assert.equal(indentJson('{not, json}'), '{not, json}');
  assert(indentJson('['.repeat(2000) + ']'.repeat(2000)).length < 200_000);
});

test('a body that was cut inside a character is still text', () => {
  const data = decodeBody(encodeBody('a€'));
  assert.equal(bodyText(data), 'a€');
  assert.equal(bodyText(data.slice(0, 3), { cut: true }), 'a');
  assert.equal(bodyText(data.slice(0, 3)), undefined);
});

test('durations and rates survive a form', () => {
  for (const duration of ['0.000001s', '0.25s', '90s', '3600s', '86401s', '315360000s']) {
    assert.equal(parseDuration(exactSpan(duration)), duration);
  }
  for (const period of ['1s', '1.5s', '10s', '600s', '86400s']) {
    assert.deepEqual(parseRate(rate({ jobs: 5, period, burst: 1 })), { jobs: 5, period });
  }
  assert.deepEqual([0, 0.25, 59.9, 3605, 90_000].map(span), ['0s', '250ms', '59s', '1h', '1d 1h']);
});

test('a name shows its hidden characters, and is trimmed only if it was typed', () => {
  assert.equal(visibleName(' a\u202e b\u0085 '), '[U+0020]a[U+202E] b[U+0085][U+0020]');
  assert.equal(visibleName('größe שלום 👩‍👧'), 'größe שלום 👩‍👧');
  assert.deepEqual(
    [typedName(' a '), typedName(' a ', 'a'), typedName(' a ', ' a ')],
    ['a', 'a', ' a '],
  );
});

test('sloppy input works, and ambiguous input is refused', () => {
  assert.equal(parseDuration(' 1H 30 m '), '5400s');
  assert.equal(parseCount(' 1,000,000 '), '1000000');
  assert.deepEqual(parseAttributes('\ufeffa = b=c\r\n\r\n'), { a: 'b=c' });
  for (const text of ['5', '-5s', '1,5h', '2 months'])
    assert.throws(() => parseDuration(text), /not a duration/);
  for (const text of ['1,5', '1.5', '-1'])
    assert.throws(() => parseCount(text), /not a whole number/);
  assert.throws(() => parseRate('100'), /not a rate/);
});
