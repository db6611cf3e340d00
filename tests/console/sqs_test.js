// What the console shows of queues, messages and keys of SQS.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, describe, it } from 'node:test';
import { launch, PHONE, Visitor } from './browser.js';
import { reserveAddress } from '../harness/harness.mjs';
import { Server } from './server.js';

const MARKUP = `<img src=x onerror="alert('x')">`;
const TRACE = 'Root=1-5759e988-bd862e3fe1be46a994272793';

const server = new Server();
const address = await reserveAddress();
const keyFile = join(server.folder, 'sqs.key');
writeFileSync(keyFile, randomBytes(32).toString('hex'), { mode: 0o600 });
Object.assign(server.settings, { 'listen-sqs': address, 'sqs-key-file': keyFile });
const [browser] = await Promise.all([launch(), server.start()]);
const user = await Visitor.arrive(browser, server.url, { viewport: PHONE });
const { page } = user;

/**
 * An anonymous call, as from an SDK with dummy keys.
 * @param {string} action
 * @param {object} request
 */
async function sqs(action, request) {
  const date = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
  const signature = [
    `Credential=test/${date.slice(0, 8)}/us-east-1/sqs/aws4_request`,
    'SignedHeaders=host;x-amz-date;x-amz-target',
    `Signature=${'0'.repeat(64)}`,
  ];
  const response = await fetch(`http://${address}/`, {
    method: 'POST',
    headers: {
      Authorization: `AWS4-HMAC-SHA256 ${signature.join(', ')}`,
      'Content-Type': 'application/x-amz-json-1.0',
      'X-Amz-Date': date,
      'X-Amz-Target': `AmazonSQS.${action}`,
    },
    body: JSON.stringify(request),
  });
  const answer = await response.json();
  assert(response.ok, `${action}: ${answer.message}`);
  return answer;
}

/** @param {string} name */
const fact = (name) => page.locator(`dt:text-is("${name}") + dd`).innerText();

async function messageShowsItsAttributes() {
  const queue = 'photos.fifo';
  const { QueueUrl } = await sqs('CreateQueue', {
    QueueName: queue,
    Attributes: { FifoQueue: 'true' },
  });
  await sqs('SendMessage', {
    QueueUrl,
    MessageBody: 'hello',
    MessageGroupId: 'album',
    MessageDeduplicationId: 'photo-7',
    MessageAttributes: {
      count: { DataType: 'Number.int', StringValue: '42' },
      icon: { DataType: 'Binary', BinaryValue: btoa('ab') },
      long: { DataType: 'String', StringValue: `x${'ü'.repeat(50_000)}` },
      page: { DataType: 'String.html', StringValue: MARKUP },
      to: { DataType: 'String', StringValue: 'anna' },
    },
    MessageSystemAttributes: { AWSTraceHeader: { DataType: 'String', StringValue: TRACE } },
  });
  const [{ id }] = await server.readyJobs(queue, 1);
  await user.open('queue', { queue, state: 'ready' });
  await user.sees('count=42');
  await user.open('job', { id });
  assert.deepEqual(
    await Promise.all(['count', 'icon', 'page', 'to', 'Dedup id', 'Trace header'].map(fact)),
    ['42\nNumber.int', '61 62\nBinary', `${MARKUP}\nString.html`, 'anna', 'photo-7', TRACE],
  );
  assert.match(await fact('long'), /^xü{383}…\nString, 9[78].*KiB$/);
}

async function editKeepsLabels() {
  const name = 'mail';
  const Attributes = { DelaySeconds: '7', VisibilityTimeout: '45' };
  const { QueueUrl } = await sqs('CreateQueue', {
    QueueName: name,
    Attributes,
    tags: { team: MARKUP },
  });
  await user.open('queue', { queue: name });
  assert.equal(await fact('team'), MARKUP);
  await user.sees('Protocol settings');
  await user.click('Edit options');
  await user.fill({ 'Rate limit': '5/s' });
  await sqs('TagQueue', { QueueUrl, Tags: { added: 'meanwhile' } });
  const before = await server.call('Holdfast/GetQueue', { name });
  await user.confirm('Save options');
  const saved = await server.call('Holdfast/GetQueue', { name });
  assert.equal(saved.max_rate?.jobs, 5);
  assert.deepEqual([saved.labels, saved.retry_policy], [before.labels, before.retry_policy]);
  assert.equal(await fact('added'), 'meanwhile');
}

async function adminSeesKeyIds() {
  server.token = (await server.call('Tokens/CreateToken', { name: 'root' })).secret;
  const { token } = await server.call('Tokens/CreateToken', {
    name: 'celery',
    allow: ['work:mail'],
    sqs: true,
  });
  assert(token?.sqs_access_key_id);
  await user.open('login');
  await user.fill({ Token: server.token });
  await page.keyboard.press('Enter');
  await user.sees('Log out');
  await user.open('cluster');
  await user.click('Tokens');
  await user.sees(token.sqs_access_key_id, user.row('celery'));
}

describe('the console with SQS', () => {
  afterEach(async () => {
    assert.deepEqual(user.errors.splice(0), []);
    assert(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
  });
  after(() => Promise.all([browser.close(), server.kill()]));

  it('shows the typed attributes and the envelope of a message', messageShowsItsAttributes);
  it('shows labels, and keeps them when options are saved', editKeepsLabels);
  it("shows an admin each token's key id", adminSeesKeyIds);
});
