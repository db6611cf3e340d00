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
  splitStack,
  typedName,
  visibleName,
} from '../../console/web/lib/format.js';
import { matchLines, parseMatch } from '../../console/web/lib/match.js';
import { exactTime, milliseconds, parseTime } from '../../console/web/lib/timestamp.js';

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

test("a subscriber's filter survives a form, whatever its text", () => {
  const odd = ['', ' a ', 'a,b', '"', "'", '\\', 'a=b', 'a*', 'x\r\ny', '\u2028\0', 'größe'];
  const match = odd.map((text) => ({ attribute: `${text}^`, values: odd, prefixes: [text] }));
  assert.deepEqual(parseMatch(matchLines(match).join('\n')), match);
});

test('a sloppy filter works, and one that would silently match nothing is refused', () => {
  const match = parseMatch("\ufeff type = paid , on hold,\r\n\r\ntype^=refund.\nby == o'neil ");
  assert.deepEqual(matchLines(match), ['type=paid, "on hold"', 'type^=refund.', `by="o'neil"`]);
  assert.equal(match.length, 2);
  const wrong = ['a', 'a=', 'a: b', 'a!=b', 'a=b*', 'a=b|c', 'a=b c=d', 'a=b,,c'];
  for (const text of [...wrong, "a='b'", 'a=“b”', 'a="b', 'a="b" c', 'a="\\x"'])
    assert.throws(() => parseMatch(text), /is not a condition/, text);
});

test("a log is separated from a failure's stack, with or without the other parts", () => {
  const parts = (/** @type {string} */ text) => Object.values(splitStack(text));
  assert.deepEqual(parts('at f\n\nLast progress: 4% a\nb\nLog:\n...\nx'), [
    'at f',
    '4% a\nb',
    '...\nx',
  ]);
  assert.deepEqual(parts('Log:\nx\n\nLog:\ny'), ['', undefined, 'x\n\nLog:\ny']);
  assert.deepEqual(parts('Last progress: 4%\nLog:\n'), ['', '4%', '']);
  assert.deepEqual(parts('Error: see\nLog:\n\nLog: x'), ['Error: see\nLog:\n\nLog: x']);
});

test('a time is read in its zone, and one that does not exist is refused', () => {
  for (const [text, moment] of [
    [' 2030-1-31  9:00 ', '2030-01-31T08:00:00.000Z'],
    ['2030-07-01', '2030-06-30T22:00:00.000Z'],
    ['2030-10-27 02:30', '2030-10-27T00:30:00.000Z'],
    ['2030-07-01 09:00:05 utc', '2030-07-01T09:00:05.000Z'],
    ['2030-07-01T09:00:00.25-03:30', '2030-07-01T12:30:00.250Z'],
  ]) {
    assert.equal(parseTime(text, 'Europe/Berlin'), moment, text);
    assert.equal(parseTime(exactTime(moment), 'Asia/Tokyo'), moment);
  }
  assert.equal(parseTime(' '), undefined);
  for (const text of ['tomorrow', '01/02/2030', '2030-02-30', '2030-01-01 24:00', '9:00'])
    assert.throws(() => parseTime(text), /is not a time/, text);
  assert.throws(() => parseTime('2030-03-31 02:30', 'Europe/Berlin'), /clocks skip it/);
  assert.equal(milliseconds('1970-01-01T00:00:01.002500Z'), 1002.5);
});
