// Two copies of the package in one process, as in Next.js.

import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { test } from 'node:test';

const load = createRequire(import.meta.url);
const first = load('../dist/index.js');
for (const file of Object.keys(load.cache)) delete load.cache[file];
const second = load('../dist/index.js');

function instanceOf(name) {
  if (name === 'ChildFailed' || name === 'ReceiveTimeout') return new first[name]({});
  return Object.create(first[name].prototype);
}

test('each error matches its class and its base classes in the other copy, and no others', () => {
  assert.notEqual(first.QueueFull, second.QueueFull);
  const names = Object.keys(first).filter((name) => first[name].prototype instanceof Error);
  assert.ok(names.includes('Bury'));
  for (const error of [...names.map(instanceOf), new Error(), null, 'text']) {
    assert.deepEqual(
      names.filter((name) => error instanceof second[name]),
      names.filter((name) => Object.prototype.isPrototypeOf.call(first[name].prototype, error)),
    );
  }
});

test("a user's subclass matches only its own instances", () => {
  class NoSuchUser extends first.Bury {}
  assert.ok(new NoSuchUser('') instanceof NoSuchUser && new NoSuchUser('') instanceof second.Bury);
  assert.ok(!(new first.Bury('') instanceof NoSuchUser));
});

test('bundling has kept the names of the classes', () => {
  for (const [name, value] of Object.entries(first)) assert.equal(value.name, name);
  assert.equal(new first.FakeHoldfast().makeJob(0).constructor.name, 'Job');
});
