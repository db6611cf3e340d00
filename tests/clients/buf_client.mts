// Calls the node at the given address with the stubs of proto/buf.gen.yaml.
import assert from 'node:assert/strict';
import { credentials } from '@grpc/grpc-js';
import * as admin from './gen/holdfast/v1/admin.js';
import { EnqueueRequest, EnqueueResponse } from './gen/holdfast/v1/enqueue.js';
import { HoldfastClient, ReserveRequest, ReserveResponse } from './gen/holdfast/v1/holdfast.js';
import { DeleteRequest } from './gen/holdfast/v1/settle.js';

function call<T>(start: (done: (error: Error | null, response: T) => void) => void): Promise<T> {
  return new Promise((resolve, reject) =>
    start((error, response) => (error ? reject(error) : resolve(response))),
  );
}

const jobs = new HoldfastClient(process.argv[2], credentials.createInsecure());
const request = EnqueueRequest.create({ queue: 'mail', jobs: [{ body: Buffer.from('hello') }] });
const { results } = await call<EnqueueResponse>((done) => jobs.enqueue(request, done));
const reserved = await call<ReserveResponse>((done) =>
  jobs.reserve(ReserveRequest.create({ queues: ['mail'] }), done),
);
const lease = reserved.jobs[0].lease!;
assert.equal(lease.jobId, results[0].jobId);
await call((done) => jobs.delete(DeleteRequest.create({ leases: [lease] }), done));

// At ts-proto's defaults, neither of these responses can be decoded.
const node = new admin.AdminClient(process.argv[2], credentials.createInsecure());
const cluster = new admin.ClusterClient(process.argv[2], credentials.createInsecure());
const { members } = await call<admin.ClusterView>((done) =>
  cluster.getCluster(admin.GetClusterRequest.create(), done),
);
const { replicas } = await call<admin.ListReplicasResponse>((done) =>
  node.listReplicas(admin.ListReplicasRequest.create(), done),
);
const numbers = [members[0].diskId, ...replicas.map((replica) => replica.stateHash)];
assert.ok(numbers.some((number) => number > 2n ** 53n));
