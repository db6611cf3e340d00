// The Holdfast service: everything that producers and workers do.
//
// ERRORS
//
// An error from Holdfast carries a google.rpc.Status in the trailer "grpc-status-details-bin". It
// has one google.rpc.ErrorInfo with domain "holdfast" and a reason from ErrorReason. Go by the
// reason. These can come from every method; the methods list others:
//
//   status code         reason             executed?  what to do
//   INVALID_ARGUMENT    INVALID_FIELD      no         Fix the field named in google.rpc.BadRequest.
//   RESOURCE_EXHAUSTED  OVERLOADED,        no         Repeat after google.rpc.RetryInfo's delay.
//                       DISK_FULL
//   UNAVAILABLE         NODE_UNAVAILABLE   no         Repeat after that delay, or elsewhere.
//   UNKNOWN             OUTCOME_UNKNOWN    unknown    Repeat with the same request_id.
//   DATA_LOSS           DATA_DAMAGED       unknown    Repeat with the same request_id elsewhere.
//   INTERNAL            INTERNAL_ERROR     unknown    Report it: this is a defect of Holdfast.
//
// AN ERROR WITHOUT SUCH AN ErrorInfo LEAVES THE OUTCOME UNKNOWN, whatever its status code. It comes
// from gRPC, from a proxy or from a broken connection. UNAVAILABLE, for instance, is also what gRPC
// reports when the connection breaks after the server has executed the call. CANCELLED,
// DEADLINE_EXCEEDED, INTERNAL and RESOURCE_EXHAUSTED can come from there, too. Treat each of them
// as OUTCOME_UNKNOWN.
//
// An enqueue adds all its jobs or fails, unless it asks for results per job. Any other call for
// many jobs succeeds as a call, and each job's result has its own error in this form. Over HTTP, a
// call whose jobs all fail gets the status of the first.
//
// REQUEST IDS
//
// A request_id makes a call safe to repeat. It has 1 to 128 bytes of UTF-8 text, and a random UUID
// is best. Empty means none. A client that must not lose or duplicate work does this:
//
//   1. Choose a new request_id for each new call, and set a deadline.
//   2. If the outcome is unknown, repeat the same request with the same request_id, at any node,
//      until there is an answer. If the error says that the call was not executed, the same
//      request_id can be used again, too.
//   3. After an answer, choose a new request_id. A definite refusal, of the call or of one of its
//      jobs, is an answer.
//
// The cluster remembers the answer for 5 minutes after it has executed the call, and gives it to
// every repeat, with `replayed` set. An error that is repeated from memory has "replayed": "true"
// in ErrorInfo.metadata. From feature level 10, the refusal of a whole enqueue is not remembered,
// so a repeat can succeed. Neither is a guard that stops all of a call outside a slot, nor a limit
// that stops SendMessage, EditJob or PurgeQueue. An id belongs to the method and to the queue or
// queues that the request names.
//
// Outside a slot or a series, an id that returns with other jobs fails with INVALID_ARGUMENT for
// the field request_id. For an enqueue, that needs feature level 10, and compares the jobs' bodies,
// attributes, keys and groups, but not their trace context. For a settlement, KickJobs and
// DeleteJobs, it is the error of each other job. Otherwise the client gets the first answer, or
// that error if the answer has another number of items.
//
// From feature level 10, the HTTP header Idempotency-Key sets the request_id. For Enqueue, it is
// remembered for the queue's dedup_window if that is longer than 5 minutes.
//
// Each shard remembers the ids of its own queues and jobs. A call for jobs of several shards is
// executed in parts. When it is repeated, the shards that remember the id answer as before, and the
// others execute their part now. `replayed` is set if any part of the answer is a remembered one.
//
// request_id_lifetime sets a shorter time than the 5 minutes, but at least 1 second. A shard
// remembers a million ids. Beyond that, it refuses the queues and methods that use many of them
// (REQUEST_TABLE_FULL), so clients that make thousands of calls a second should set it. Use at
// least 30 seconds, and at least twice the time for which you repeat a call: a call may be executed
// after you have given up. Or release your ids; see EnqueueRequest.request_id_in_slot.
//
// WARNINGS AND GUARDS
//
// Some responses have `warnings`, at most 16. A response with `replayed` may lack them. The request
// header "holdfast-reject-warnings" lists codes, separated by commas. A call that would get one of
// them fails with WARNING_REJECTED instead, and changes nothing. Unknown codes are ignored.
//
// From feature level 10, some codes are guards. A guard fails the call, or one job's result, with
// WARNING_REJECTED and its code in ErrorInfo.metadata["warning"], unless the request header
// "holdfast-accept" lists that code.
//
// On an EnqueueStream, both headers apply to each message. The server never rejects a Work stream
// or a settlement.
//
// CONNECTIONS
//
// A client may send an HTTP/2 keepalive ping once every 5 seconds. The server may close the
// connection of a client that pings more often ("too_many_pings").

// Code generated by protoc-gen-go-grpc. DO NOT EDIT.
// versions:
// - protoc-gen-go-grpc v1.6.2
// source: holdfast/v1/holdfast.proto

package holdfastv1

import (
	context "context"
	grpc "google.golang.org/grpc"
	codes "google.golang.org/grpc/codes"
	status "google.golang.org/grpc/status"
)

// This is a compile-time assertion to ensure that this generated file
// is compatible with the grpc package it is being compiled against.
// Requires gRPC-Go v1.64.0 or later.
const _ = grpc.SupportPackageIsVersion9

const (
	Holdfast_Enqueue_FullMethodName             = "/holdfast.v1.Holdfast/Enqueue"
	Holdfast_EnqueuePending_FullMethodName      = "/holdfast.v1.Holdfast/EnqueuePending"
	Holdfast_SettlePending_FullMethodName       = "/holdfast.v1.Holdfast/SettlePending"
	Holdfast_Reserve_FullMethodName             = "/holdfast.v1.Holdfast/Reserve"
	Holdfast_Delete_FullMethodName              = "/holdfast.v1.Holdfast/Delete"
	Holdfast_Release_FullMethodName             = "/holdfast.v1.Holdfast/Release"
	Holdfast_Touch_FullMethodName               = "/holdfast.v1.Holdfast/Touch"
	Holdfast_Bury_FullMethodName                = "/holdfast.v1.Holdfast/Bury"
	Holdfast_Complete_FullMethodName            = "/holdfast.v1.Holdfast/Complete"
	Holdfast_AddSteps_FullMethodName            = "/holdfast.v1.Holdfast/AddSteps"
	Holdfast_ListSteps_FullMethodName           = "/holdfast.v1.Holdfast/ListSteps"
	Holdfast_FinishJob_FullMethodName           = "/holdfast.v1.Holdfast/FinishJob"
	Holdfast_SendMessage_FullMethodName         = "/holdfast.v1.Holdfast/SendMessage"
	Holdfast_Kick_FullMethodName                = "/holdfast.v1.Holdfast/Kick"
	Holdfast_KickJobs_FullMethodName            = "/holdfast.v1.Holdfast/KickJobs"
	Holdfast_Peek_FullMethodName                = "/holdfast.v1.Holdfast/Peek"
	Holdfast_ListJobs_FullMethodName            = "/holdfast.v1.Holdfast/ListJobs"
	Holdfast_WaitForJob_FullMethodName          = "/holdfast.v1.Holdfast/WaitForJob"
	Holdfast_RerunJob_FullMethodName            = "/holdfast.v1.Holdfast/RerunJob"
	Holdfast_EditJob_FullMethodName             = "/holdfast.v1.Holdfast/EditJob"
	Holdfast_DeleteJobs_FullMethodName          = "/holdfast.v1.Holdfast/DeleteJobs"
	Holdfast_PurgeQueue_FullMethodName          = "/holdfast.v1.Holdfast/PurgeQueue"
	Holdfast_PauseQueue_FullMethodName          = "/holdfast.v1.Holdfast/PauseQueue"
	Holdfast_ResumeQueue_FullMethodName         = "/holdfast.v1.Holdfast/ResumeQueue"
	Holdfast_GetQueue_FullMethodName            = "/holdfast.v1.Holdfast/GetQueue"
	Holdfast_UpdateQueue_FullMethodName         = "/holdfast.v1.Holdfast/UpdateQueue"
	Holdfast_ListQueues_FullMethodName          = "/holdfast.v1.Holdfast/ListQueues"
	Holdfast_ListGroups_FullMethodName          = "/holdfast.v1.Holdfast/ListGroups"
	Holdfast_UpdateGroup_FullMethodName         = "/holdfast.v1.Holdfast/UpdateGroup"
	Holdfast_GetBatch_FullMethodName            = "/holdfast.v1.Holdfast/GetBatch"
	Holdfast_ListBatches_FullMethodName         = "/holdfast.v1.Holdfast/ListBatches"
	Holdfast_CancelBatch_FullMethodName         = "/holdfast.v1.Holdfast/CancelBatch"
	Holdfast_DeleteQueue_FullMethodName         = "/holdfast.v1.Holdfast/DeleteQueue"
	Holdfast_GetQueueDefaults_FullMethodName    = "/holdfast.v1.Holdfast/GetQueueDefaults"
	Holdfast_UpdateQueueDefaults_FullMethodName = "/holdfast.v1.Holdfast/UpdateQueueDefaults"
	Holdfast_EnqueueStream_FullMethodName       = "/holdfast.v1.Holdfast/EnqueueStream"
	Holdfast_Work_FullMethodName                = "/holdfast.v1.Holdfast/Work"
	Holdfast_ReportLeases_FullMethodName        = "/holdfast.v1.Holdfast/ReportLeases"
)

// HoldfastClient is the client API for Holdfast service.
//
// For semantics around ctx use and closing/ending streaming RPCs, please refer to https://pkg.go.dev/google.golang.org/grpc/?tab=doc#ClientConn.NewStream.
//
// A durable job queue. When a call that changes something returns OK, the change is on stable
// storage on a majority of the replicas.
type HoldfastClient interface {
	// Adds 1..1000 jobs to one queue, and creates the queue if necessary. It adds all of them
	// or none; see EnqueueRequest.per_job_results. They get rising ids in the order given. Errors, of
	// the call or of a job: QUEUE_FULL_JOBS, QUEUE_FULL_BYTES (repeat later), WARNING_REJECTED.
	// Further codes: INVALID_ARGUMENT if the jobs could never fit, RESOURCE_EXHAUSTED with
	// REQUEST_TABLE_FULL, TOO_MANY_QUEUES or TOO_MANY_BATCHES, and FAILED_PRECONDITION with
	// BATCH_CLOSED (nothing done). Idempotency: with a request_id, or for each job with a dedup_key.
	// Options: permission=enqueue queue_field=queue
	Enqueue(ctx context.Context, in *EnqueueRequest, opts ...grpc.CallOption) (*EnqueueResponse, error)
	// Adds jobs from inside a database transaction. They are pending: stored, but not handed out
	// until SettlePending releases them or their timeout ends. Until then they are DELAYED, hold no
	// dedup key, block no group, do not expire, and cannot be kicked or moved. Their delay and ttl
	// count from this call. Errors: as in Enqueue. Idempotency: with a request_id.
	// Options: permission=enqueue queue_field=queue
	EnqueuePending(ctx context.Context, in *EnqueuePendingRequest, opts ...grpc.CallOption) (*EnqueuePendingResponse, error)
	// Renews, releases or cancels pending jobs. A full queue or disk does not stop it. Item errors:
	// JOB_NOT_FOUND, also if the token is wrong or the job is no longer pending. Idempotency: with a
	// request_id. Without one, a repeated release or cancel returns JOB_NOT_FOUND.
	// Options: permission=enqueue
	SettlePending(ctx context.Context, in *SettlePendingRequest, opts ...grpc.CallOption) (*SettlePendingResponse, error)
	// Leases up to max_jobs ready jobs and returns them in the order in which they were chosen:
	// smallest priority first and, at equal priority, the one that was enqueued first. Within a queue
	// that is the smallest id. Ids of different queues do not show which job came first. Across
	// queues, the order is as exact as the nodes' clocks. Queues that do not exist, are paused, or
	// have max_reserved jobs leased are skipped. If a queue's jobs have groups, its order holds
	// within each group, and the groups of one priority take turns. The queues then take turns too.
	//
	// If no job is ready, the call waits for one, and returns OK without jobs when `wait` is over.
	//
	// If the caller cancels, its deadline passes or the connection breaks before the server has sent
	// the answer, the jobs go back to their queues as if they had never been handed out; only their
	// tokens have risen. Once the server has sent the answer, it cannot know whether the caller
	// received it. The jobs then stay leased until the leases expire, unless the caller used a
	// request_id: it can repeat the call to get the jobs, or set give_back to return them. Further
	// codes: UNAVAILABLE with NODE_UNAVAILABLE also when the node drains while the call waits; call
	// another node. RESOURCE_EXHAUSTED with REQUEST_TABLE_FULL (nothing was leased). Idempotency:
	// with a request_id. Without one, a repeat leases other jobs.
	// Options: permission=work queue_field=queues may_wait
	Reserve(ctx context.Context, in *ReserveRequest, opts ...grpc.CallOption) (*ReserveResponse, error)
	// Deletes jobs whose leases the caller holds: the work is done. Final: a deleted job is never
	// handed out again. From feature level 10, a lease that has expired or lost its connection still
	// counts, until the job is handed out again or its worker fails it. So delete only finished work.
	// Item errors: JOB_NOT_FOUND, LEASE_INVALID (another worker may do the job again). Idempotency:
	// with a request_id. Without one, a repeat returns JOB_NOT_FOUND for jobs that were deleted.
	// Options: permission=work
	Delete(ctx context.Context, in *DeleteRequest, opts ...grpc.CallOption) (*DeleteResponse, error)
	// Gives jobs back before their leases expire. They keep their ids, so they also keep their
	// places. Item errors: JOB_NOT_FOUND, LEASE_INVALID. Idempotency: with a request_id. Without one,
	// a repeat returns LEASE_INVALID for jobs that were settled.
	// Options: permission=work
	Release(ctx context.Context, in *ReleaseRequest, opts ...grpc.CallOption) (*ReleaseResponse, error)
	// Renews leases: each starts again now. Item errors: JOB_NOT_FOUND, LEASE_INVALID (stop working
	// on it). Idempotency: repeating is harmless.
	// Options: permission=work
	Touch(ctx context.Context, in *TouchRequest, opts ...grpc.CallOption) (*TouchResponse, error)
	// Sets jobs aside (JOB_STATE_BURIED, BY_WORKER) until they are kicked or deleted. Item errors:
	// JOB_NOT_FOUND, LEASE_INVALID. Idempotency: with a request_id. Without one, a repeat returns
	// LEASE_INVALID for jobs that were settled.
	// Options: permission=work
	Bury(ctx context.Context, in *BuryRequest, opts ...grpc.CallOption) (*BuryResponse, error)
	// Ends a lease and enqueues up to 10000 follow-ups in any queues, all or nothing. Each of them
	// arrives exactly once, shortly after the answer or when its queue has room. Item errors:
	// JOB_NOT_FOUND, LEASE_INVALID. Further codes: RESOURCE_EXHAUSTED with OUTBOX_FULL (nothing
	// done). Idempotency: with a request_id. Without one, a repeat returns an item error and enqueues
	// nothing. COMPLETE_MODE_SUSPEND adds children instead of follow-ups.
	// Options: permission=work
	Complete(ctx context.Context, in *CompleteRequest, opts ...grpc.CallOption) (*CompleteResponse, error)
	// Stores steps of a job whose lease the caller holds, and leaves the lease as it is. Item errors:
	// JOB_NOT_FOUND, LEASE_INVALID, TOO_MANY_STEPS. Idempotency: with a request_id. Without one, a
	// repeat stores the steps again, and readers ignore the copies.
	// Options: permission=work
	AddSteps(ctx context.Context, in *AddStepsRequest, opts ...grpc.CallOption) (*AddStepsResponse, error)
	// Lists the steps of a job or of its record, oldest first. A stored step never changes. Needs the
	// permission to work on the job's queue or to inspect it. Further codes: NOT_FOUND with
	// JOB_NOT_FOUND. Idempotency: a read.
	// Options: permission=any read_only
	ListSteps(ctx context.Context, in *ListStepsRequest, opts ...grpc.CallOption) (*ListStepsResponse, error)
	// Finishes a job as done without a lease, for example to answer an approval. Waits up to 5 s for
	// a child that is on its way to its queue. Further codes: NOT_FOUND with JOB_NOT_FOUND, also if a
	// child has not arrived yet, and FAILED_PRECONDITION with JOB_RESERVED. Idempotency: with a
	// request_id. Without one, a repeat returns JOB_NOT_FOUND.
	// Options: permission=work
	FinishJob(ctx context.Context, in *FinishJobRequest, opts ...grpc.CallOption) (*FinishJobResponse, error)
	// Appends a message to a job's steps, where it waits until the handler receives it. Further
	// codes: NOT_FOUND with JOB_NOT_FOUND, RESOURCE_EXHAUSTED with TOO_MANY_MESSAGES, and with
	// or_enqueue those of Enqueue. Idempotency: with a request_id. Without one, a repeat is stored
	// again, and the handler skips it if it has a message_id.
	// Options: permission=enqueue
	SendMessage(ctx context.Context, in *SendMessageRequest, opts ...grpc.CallOption) (*SendMessageResponse, error)
	// Makes buried or delayed jobs of a queue ready: oldest buried or soonest due first. Further
	// codes: NOT_FOUND with QUEUE_NOT_FOUND. Idempotency: with a request_id. Without one, a repeat
	// kicks more jobs. Suspended jobs are skipped; KickJobs makes them ready. From feature level 10,
	// a buried job stays if a waiting or running job has its dedup key. If that leaves nothing to
	// kick, the call fails with WARNING_REJECTED.
	// Options: permission=manage queue_field=queue
	Kick(ctx context.Context, in *KickRequest, opts ...grpc.CallOption) (*KickResponse, error)
	// Makes 1..1000 buried or delayed jobs ready, by id. Item errors: JOB_NOT_FOUND,
	// JOB_NOT_KICKABLE, WARNING_REJECTED (see Kick). Idempotency: with a request_id. Without one, a
	// repeat returns JOB_NOT_KICKABLE for jobs that were kicked.
	// Options: permission=manage
	KickJobs(ctx context.Context, in *KickJobsRequest, opts ...grpc.CallOption) (*KickJobsResponse, error)
	// Reads one job: by id, by dedup key, or the next of a state in a queue. Changes nothing and
	// leases nothing. Sees everything acknowledged before the call.
	// Further codes: NOT_FOUND with JOB_NOT_FOUND, or QUEUE_NOT_FOUND (next of a state only).
	// Idempotency: a read.
	// Options: permission=inspect queue_field=next.queue read_only
	Peek(ctx context.Context, in *PeekRequest, opts ...grpc.CallOption) (*PeekResponse, error)
	// Lists a queue's jobs in one state, in the state's order: READY by (priority, id), DELAYED and
	// RESERVED by when that ends, BURIED and FINISHED by when that began. A job that does not move is
	// on exactly one page. A job that moves while you read the pages may be missing or appear twice.
	// Further codes: NOT_FOUND with QUEUE_NOT_FOUND. Idempotency: a read.
	// Options: permission=inspect queue_field=queue read_only
	ListJobs(ctx context.Context, in *ListJobsRequest, opts ...grpc.CallOption) (*ListJobsResponse, error)
	// Returns a job once it is finished or buried, has new progress, or `wait` has passed. Outlasts a
	// failed leader. Needs the permission to enqueue to the job's queue or to inspect it. Further
	// codes: NOT_FOUND with JOB_NOT_FOUND, also if it finished without a record before the call.
	// NODE_UNAVAILABLE also if the node drains or is cut off meanwhile. Idempotency: a read.
	// Options: permission=any read_only may_wait
	WaitForJob(ctx context.Context, in *WaitForJobRequest, opts ...grpc.CallOption) (*WaitForJobResponse, error)
	// Enqueues a copy of a finished job in its queue; the record stays. Also needs the permission to
	// enqueue there. Further codes: NOT_FOUND with JOB_NOT_FOUND, FAILED_PRECONDITION with
	// JOB_NOT_FINISHED, and those of a job in Enqueue. Idempotency: with a request_id.
	// Options: permission=manage
	RerunJob(ctx context.Context, in *RerunJobRequest, opts ...grpc.CallOption) (*RerunJobResponse, error)
	// Replaces a failed job by a changed copy that is ready, in one step: there are never two jobs or
	// none. The job must be buried, be a dead letter, or wait for a retry, and be no part of a
	// workflow. Also needs the permission to enqueue there. Further codes: NOT_FOUND with
	// JOB_NOT_FOUND, FAILED_PRECONDITION with JOB_NOT_KICKABLE, RESOURCE_EXHAUSTED with
	// QUEUE_FULL_BYTES. Idempotency: with a request_id. Without one, a repeat returns JOB_NOT_FOUND.
	// Options: permission=manage queue_field=queue
	EditJob(ctx context.Context, in *EditJobRequest, opts ...grpc.CallOption) (*EditJobResponse, error)
	// Deletes 1..1000 jobs by id, in any queue, without a lease. Item errors: JOB_NOT_FOUND,
	// JOB_RESERVED (a worker has it, and cancel_reserved is not set). Idempotency: with a request_id.
	// Without one, a repeat returns JOB_NOT_FOUND for jobs that were deleted.
	// Options: permission=manage
	DeleteJobs(ctx context.Context, in *DeleteJobsRequest, opts ...grpc.CallOption) (*DeleteJobsResponse, error)
	// Deletes all jobs of a queue, or those in some states, at once, however many there are. Their
	// leases become invalid. The queue and its options stay. The jobs' bytes still count
	// (QueueCounts.bytes, Queue.max_bytes) until the server has collected the jobs in the background,
	// because it must look at each job to know its size. Further codes: NOT_FOUND with
	// QUEUE_NOT_FOUND. Idempotency: with a request_id. Without one, a repeat also deletes jobs that
	// were added in between. From feature level 10, reserved jobs end as their CancelMode says. If
	// more than 10000 of them would wait, the call fails with JOB_RESERVED. A purge of DELAYED
	// without all other states meets the guard purge_removes_more if a job is pending or suspended.
	// Options: permission=manage queue_field=queue
	PurgeQueue(ctx context.Context, in *PurgeQueueRequest, opts ...grpc.CallOption) (*PurgeQueueResponse, error)
	// Stops handing out jobs of a queue, for a while or until ResumeQueue. Existing leases stay
	// valid, and jobs can still be enqueued. Pausing a paused queue replaces its pause. Further
	// codes: NOT_FOUND with QUEUE_NOT_FOUND, unless allow_missing. Idempotency: repeating restarts
	// the pause, and is harmless otherwise.
	// Options: permission=manage queue_field=queue
	PauseQueue(ctx context.Context, in *PauseQueueRequest, opts ...grpc.CallOption) (*PauseQueueResponse, error)
	// Starts handing out jobs of a paused queue again. Resuming a queue that is not paused changes
	// nothing, except that it ends a hold by a subscriber's Retry-After. Further codes: NOT_FOUND
	// with QUEUE_NOT_FOUND. Idempotency: repeating is harmless.
	// Options: permission=manage queue_field=queue
	ResumeQueue(ctx context.Context, in *ResumeQueueRequest, opts ...grpc.CallOption) (*ResumeQueueResponse, error)
	// Reads a queue's options and exact counts. Sees everything acknowledged before the call.
	// Further codes: NOT_FOUND with QUEUE_NOT_FOUND. Idempotency: a read.
	// Options: permission=inspect queue_field=name read_only
	GetQueue(ctx context.Context, in *GetQueueRequest, opts ...grpc.CallOption) (*Queue, error)
	// Sets the options named by update_mask, and creates the queue if it does not exist. Returns the
	// queue with its new options. The queue then stays until DeleteQueue, even if it is empty and has
	// only defaults. Further codes: RESOURCE_EXHAUSTED with TOO_MANY_QUEUES. Idempotency: repeating
	// is harmless.
	// Options: permission=manage queue_field=queue.name
	UpdateQueue(ctx context.Context, in *UpdateQueueRequest, opts ...grpc.CallOption) (*Queue, error)
	// Lists all queues by name, in byte order, with their options and counts. Each queue's counts are
	// exact, but the queues are counted at different moments. A queue that exists throughout is
	// listed exactly once. Idempotency: a read.
	// Options: permission=any read_only
	ListQueues(ctx context.Context, in *ListQueuesRequest, opts ...grpc.CallOption) (*ListQueuesResponse, error)
	// Lists a queue's groups by name, in byte order, with their counts and why they wait. A group
	// that exists throughout is listed exactly once. Jobs without a group are not listed. Further
	// codes: NOT_FOUND with QUEUE_NOT_FOUND. Idempotency: a read.
	//
	// Without a queue, it lists the groups of all queues that the caller may inspect. With an order,
	// it returns those with the largest or the oldest backlog.
	// Options: permission=inspect queue_field=queue read_only
	ListGroups(ctx context.Context, in *ListGroupsRequest, opts ...grpc.CallOption) (*ListGroupsResponse, error)
	// Gives one group its own limits, or pauses it. The group need not have jobs, and the queue is
	// created if necessary. A group with overrides stays, and so does its queue. Existing leases stay
	// valid. Returns the group. Further codes: RESOURCE_EXHAUSTED with TOO_MANY_OVERRIDES or
	// TOO_MANY_QUEUES. Removing overrides never fails for these, and creates no queue. Idempotency:
	// repeating is harmless.
	// Options: permission=manage queue_field=queue
	UpdateGroup(ctx context.Context, in *UpdateGroupRequest, opts ...grpc.CallOption) (*JobGroup, error)
	// Reads a batch's progress. Any permission for its queue allows this. Further codes: NOT_FOUND
	// with BATCH_NOT_FOUND. Idempotency: a read.
	// Options: permission=any queue_field=queue read_only
	GetBatch(ctx context.Context, in *GetBatchRequest, opts ...grpc.CallOption) (*Batch, error)
	// Lists the batches of the queues that the caller may inspect, by queue and then by name.
	// Idempotency: a read.
	// Options: permission=any queue_field=queue read_only
	ListBatches(ctx context.Context, in *ListBatchesRequest, opts ...grpc.CallOption) (*ListBatchesResponse, error)
	// Closes a batch and deletes its pending jobs in the background, including reserved ones. Its
	// on_end job is then enqueued. Returns the batch. One that has ended does not change. Further
	// codes: NOT_FOUND with BATCH_NOT_FOUND. Idempotency: repeating is harmless.
	// Options: permission=enqueue queue_field=queue
	CancelBatch(ctx context.Context, in *CancelBatchRequest, opts ...grpc.CallOption) (*Batch, error)
	// Deletes a queue with its options and all its jobs, whatever their states; their leases become
	// invalid. A later enqueue creates a new queue with that name. Further codes: NOT_FOUND with
	// QUEUE_NOT_FOUND. Idempotency: with a request_id. Without one, a repeat returns QUEUE_NOT_FOUND.
	// Options: permission=manage queue_field=name
	DeleteQueue(ctx context.Context, in *DeleteQueueRequest, opts ...grpc.CallOption) (*DeleteQueueResponse, error)
	// Reads the queues' defaults. Sees everything acknowledged before the call. Idempotency: a read.
	// Options: permission=any read_only
	GetQueueDefaults(ctx context.Context, in *GetQueueDefaultsRequest, opts ...grpc.CallOption) (*QueueDefaults, error)
	// Changes what applies to queues that do not say otherwise, in the whole cluster and from now on.
	// Answers the defaults as they are then. If it fails, some queues may follow the new ones: repeat
	// it. Idempotency: repeating is harmless.
	// Options: permission=admin
	UpdateQueueDefaults(ctx context.Context, in *UpdateQueueDefaultsRequest, opts ...grpc.CallOption) (*QueueDefaults, error)
	// Enqueues many jobs without waiting for each answer: the client sends messages of 1..1000 jobs,
	// the server acknowledges them in batches. Messages for one queue are executed in the order sent.
	// A message that is refused does not end the stream. The client half-closes when it has sent
	// everything. The server acknowledges the rest and ends with OK. When the stream breaks, messages
	// without acknowledgement may or may not have been executed: send them again with the same
	// request_ids on another stream. Further codes: none; a draining node acknowledges what it has
	// read and ends with UNAVAILABLE. Idempotency: with a request_id in each message.
	// Options: permission=enqueue queue_field=queue
	EnqueueStream(ctx context.Context, opts ...grpc.CallOption) (grpc.BidiStreamingClient[EnqueueStreamRequest, EnqueueStreamResponse], error)
	// Everything that a worker does, on one stream: it subscribes with credits, the server pushes
	// leased jobs, and the worker settles them and gets the results. The client half-closes when it
	// wants no more jobs: the server answers outstanding settlements and ends with OK. Further codes:
	// FAILED_PRECONDITION never ends the stream. INVALID_ARGUMENT does, for example if the first
	// message does not subscribe, or a later one does. Idempotency: settlements as in the unary
	// calls, with their request_ids.
	// Options: permission=work queue_field=subscribe.queues work_stream
	Work(ctx context.Context, opts ...grpc.CallOption) (grpc.BidiStreamingClient[WorkRequest, WorkResponse], error)
	// Says which jobs have arrived on a Work stream that broke. Those leases stay valid. The stream's
	// other jobs return at once, without an attempt, and it gets no more. Idempotency: each shard
	// applies only the first report, so repeat it until it returns OK.
	// Options: permission=work queue_field=queues
	ReportLeases(ctx context.Context, in *ReportLeasesRequest, opts ...grpc.CallOption) (*ReportLeasesResponse, error)
}

type holdfastClient struct {
	cc grpc.ClientConnInterface
}

func NewHoldfastClient(cc grpc.ClientConnInterface) HoldfastClient {
	return &holdfastClient{cc}
}

func (c *holdfastClient) Enqueue(ctx context.Context, in *EnqueueRequest, opts ...grpc.CallOption) (*EnqueueResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(EnqueueResponse)
	err := c.cc.Invoke(ctx, Holdfast_Enqueue_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) EnqueuePending(ctx context.Context, in *EnqueuePendingRequest, opts ...grpc.CallOption) (*EnqueuePendingResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(EnqueuePendingResponse)
	err := c.cc.Invoke(ctx, Holdfast_EnqueuePending_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) SettlePending(ctx context.Context, in *SettlePendingRequest, opts ...grpc.CallOption) (*SettlePendingResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(SettlePendingResponse)
	err := c.cc.Invoke(ctx, Holdfast_SettlePending_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) Reserve(ctx context.Context, in *ReserveRequest, opts ...grpc.CallOption) (*ReserveResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(ReserveResponse)
	err := c.cc.Invoke(ctx, Holdfast_Reserve_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) Delete(ctx context.Context, in *DeleteRequest, opts ...grpc.CallOption) (*DeleteResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(DeleteResponse)
	err := c.cc.Invoke(ctx, Holdfast_Delete_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) Release(ctx context.Context, in *ReleaseRequest, opts ...grpc.CallOption) (*ReleaseResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(ReleaseResponse)
	err := c.cc.Invoke(ctx, Holdfast_Release_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) Touch(ctx context.Context, in *TouchRequest, opts ...grpc.CallOption) (*TouchResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(TouchResponse)
	err := c.cc.Invoke(ctx, Holdfast_Touch_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) Bury(ctx context.Context, in *BuryRequest, opts ...grpc.CallOption) (*BuryResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(BuryResponse)
	err := c.cc.Invoke(ctx, Holdfast_Bury_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) Complete(ctx context.Context, in *CompleteRequest, opts ...grpc.CallOption) (*CompleteResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(CompleteResponse)
	err := c.cc.Invoke(ctx, Holdfast_Complete_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) AddSteps(ctx context.Context, in *AddStepsRequest, opts ...grpc.CallOption) (*AddStepsResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(AddStepsResponse)
	err := c.cc.Invoke(ctx, Holdfast_AddSteps_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) ListSteps(ctx context.Context, in *ListStepsRequest, opts ...grpc.CallOption) (*ListStepsResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(ListStepsResponse)
	err := c.cc.Invoke(ctx, Holdfast_ListSteps_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) FinishJob(ctx context.Context, in *FinishJobRequest, opts ...grpc.CallOption) (*FinishJobResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(FinishJobResponse)
	err := c.cc.Invoke(ctx, Holdfast_FinishJob_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) SendMessage(ctx context.Context, in *SendMessageRequest, opts ...grpc.CallOption) (*SendMessageResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(SendMessageResponse)
	err := c.cc.Invoke(ctx, Holdfast_SendMessage_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) Kick(ctx context.Context, in *KickRequest, opts ...grpc.CallOption) (*KickResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(KickResponse)
	err := c.cc.Invoke(ctx, Holdfast_Kick_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) KickJobs(ctx context.Context, in *KickJobsRequest, opts ...grpc.CallOption) (*KickJobsResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(KickJobsResponse)
	err := c.cc.Invoke(ctx, Holdfast_KickJobs_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) Peek(ctx context.Context, in *PeekRequest, opts ...grpc.CallOption) (*PeekResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(PeekResponse)
	err := c.cc.Invoke(ctx, Holdfast_Peek_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) ListJobs(ctx context.Context, in *ListJobsRequest, opts ...grpc.CallOption) (*ListJobsResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(ListJobsResponse)
	err := c.cc.Invoke(ctx, Holdfast_ListJobs_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) WaitForJob(ctx context.Context, in *WaitForJobRequest, opts ...grpc.CallOption) (*WaitForJobResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(WaitForJobResponse)
	err := c.cc.Invoke(ctx, Holdfast_WaitForJob_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) RerunJob(ctx context.Context, in *RerunJobRequest, opts ...grpc.CallOption) (*RerunJobResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(RerunJobResponse)
	err := c.cc.Invoke(ctx, Holdfast_RerunJob_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) EditJob(ctx context.Context, in *EditJobRequest, opts ...grpc.CallOption) (*EditJobResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(EditJobResponse)
	err := c.cc.Invoke(ctx, Holdfast_EditJob_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) DeleteJobs(ctx context.Context, in *DeleteJobsRequest, opts ...grpc.CallOption) (*DeleteJobsResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(DeleteJobsResponse)
	err := c.cc.Invoke(ctx, Holdfast_DeleteJobs_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) PurgeQueue(ctx context.Context, in *PurgeQueueRequest, opts ...grpc.CallOption) (*PurgeQueueResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(PurgeQueueResponse)
	err := c.cc.Invoke(ctx, Holdfast_PurgeQueue_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) PauseQueue(ctx context.Context, in *PauseQueueRequest, opts ...grpc.CallOption) (*PauseQueueResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(PauseQueueResponse)
	err := c.cc.Invoke(ctx, Holdfast_PauseQueue_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) ResumeQueue(ctx context.Context, in *ResumeQueueRequest, opts ...grpc.CallOption) (*ResumeQueueResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(ResumeQueueResponse)
	err := c.cc.Invoke(ctx, Holdfast_ResumeQueue_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) GetQueue(ctx context.Context, in *GetQueueRequest, opts ...grpc.CallOption) (*Queue, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Queue)
	err := c.cc.Invoke(ctx, Holdfast_GetQueue_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) UpdateQueue(ctx context.Context, in *UpdateQueueRequest, opts ...grpc.CallOption) (*Queue, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Queue)
	err := c.cc.Invoke(ctx, Holdfast_UpdateQueue_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) ListQueues(ctx context.Context, in *ListQueuesRequest, opts ...grpc.CallOption) (*ListQueuesResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(ListQueuesResponse)
	err := c.cc.Invoke(ctx, Holdfast_ListQueues_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) ListGroups(ctx context.Context, in *ListGroupsRequest, opts ...grpc.CallOption) (*ListGroupsResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(ListGroupsResponse)
	err := c.cc.Invoke(ctx, Holdfast_ListGroups_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) UpdateGroup(ctx context.Context, in *UpdateGroupRequest, opts ...grpc.CallOption) (*JobGroup, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(JobGroup)
	err := c.cc.Invoke(ctx, Holdfast_UpdateGroup_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) GetBatch(ctx context.Context, in *GetBatchRequest, opts ...grpc.CallOption) (*Batch, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Batch)
	err := c.cc.Invoke(ctx, Holdfast_GetBatch_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) ListBatches(ctx context.Context, in *ListBatchesRequest, opts ...grpc.CallOption) (*ListBatchesResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(ListBatchesResponse)
	err := c.cc.Invoke(ctx, Holdfast_ListBatches_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) CancelBatch(ctx context.Context, in *CancelBatchRequest, opts ...grpc.CallOption) (*Batch, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Batch)
	err := c.cc.Invoke(ctx, Holdfast_CancelBatch_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) DeleteQueue(ctx context.Context, in *DeleteQueueRequest, opts ...grpc.CallOption) (*DeleteQueueResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(DeleteQueueResponse)
	err := c.cc.Invoke(ctx, Holdfast_DeleteQueue_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) GetQueueDefaults(ctx context.Context, in *GetQueueDefaultsRequest, opts ...grpc.CallOption) (*QueueDefaults, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(QueueDefaults)
	err := c.cc.Invoke(ctx, Holdfast_GetQueueDefaults_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) UpdateQueueDefaults(ctx context.Context, in *UpdateQueueDefaultsRequest, opts ...grpc.CallOption) (*QueueDefaults, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(QueueDefaults)
	err := c.cc.Invoke(ctx, Holdfast_UpdateQueueDefaults_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *holdfastClient) EnqueueStream(ctx context.Context, opts ...grpc.CallOption) (grpc.BidiStreamingClient[EnqueueStreamRequest, EnqueueStreamResponse], error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	stream, err := c.cc.NewStream(ctx, &Holdfast_ServiceDesc.Streams[0], Holdfast_EnqueueStream_FullMethodName, cOpts...)
	if err != nil {
		return nil, err
	}
	x := &grpc.GenericClientStream[EnqueueStreamRequest, EnqueueStreamResponse]{ClientStream: stream}
	return x, nil
}

// This type alias is provided for backwards compatibility with existing code that references the prior non-generic stream type by name.
type Holdfast_EnqueueStreamClient = grpc.BidiStreamingClient[EnqueueStreamRequest, EnqueueStreamResponse]

func (c *holdfastClient) Work(ctx context.Context, opts ...grpc.CallOption) (grpc.BidiStreamingClient[WorkRequest, WorkResponse], error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	stream, err := c.cc.NewStream(ctx, &Holdfast_ServiceDesc.Streams[1], Holdfast_Work_FullMethodName, cOpts...)
	if err != nil {
		return nil, err
	}
	x := &grpc.GenericClientStream[WorkRequest, WorkResponse]{ClientStream: stream}
	return x, nil
}

// This type alias is provided for backwards compatibility with existing code that references the prior non-generic stream type by name.
type Holdfast_WorkClient = grpc.BidiStreamingClient[WorkRequest, WorkResponse]

func (c *holdfastClient) ReportLeases(ctx context.Context, in *ReportLeasesRequest, opts ...grpc.CallOption) (*ReportLeasesResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(ReportLeasesResponse)
	err := c.cc.Invoke(ctx, Holdfast_ReportLeases_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

// HoldfastServer is the server API for Holdfast service.
// All implementations must embed UnimplementedHoldfastServer
// for forward compatibility.
//
// A durable job queue. When a call that changes something returns OK, the change is on stable
// storage on a majority of the replicas.
type HoldfastServer interface {
	// Adds 1..1000 jobs to one queue, and creates the queue if necessary. It adds all of them
	// or none; see EnqueueRequest.per_job_results. They get rising ids in the order given. Errors, of
	// the call or of a job: QUEUE_FULL_JOBS, QUEUE_FULL_BYTES (repeat later), WARNING_REJECTED.
	// Further codes: INVALID_ARGUMENT if the jobs could never fit, RESOURCE_EXHAUSTED with
	// REQUEST_TABLE_FULL, TOO_MANY_QUEUES or TOO_MANY_BATCHES, and FAILED_PRECONDITION with
	// BATCH_CLOSED (nothing done). Idempotency: with a request_id, or for each job with a dedup_key.
	// Options: permission=enqueue queue_field=queue
	Enqueue(context.Context, *EnqueueRequest) (*EnqueueResponse, error)
	// Adds jobs from inside a database transaction. They are pending: stored, but not handed out
	// until SettlePending releases them or their timeout ends. Until then they are DELAYED, hold no
	// dedup key, block no group, do not expire, and cannot be kicked or moved. Their delay and ttl
	// count from this call. Errors: as in Enqueue. Idempotency: with a request_id.
	// Options: permission=enqueue queue_field=queue
	EnqueuePending(context.Context, *EnqueuePendingRequest) (*EnqueuePendingResponse, error)
	// Renews, releases or cancels pending jobs. A full queue or disk does not stop it. Item errors:
	// JOB_NOT_FOUND, also if the token is wrong or the job is no longer pending. Idempotency: with a
	// request_id. Without one, a repeated release or cancel returns JOB_NOT_FOUND.
	// Options: permission=enqueue
	SettlePending(context.Context, *SettlePendingRequest) (*SettlePendingResponse, error)
	// Leases up to max_jobs ready jobs and returns them in the order in which they were chosen:
	// smallest priority first and, at equal priority, the one that was enqueued first. Within a queue
	// that is the smallest id. Ids of different queues do not show which job came first. Across
	// queues, the order is as exact as the nodes' clocks. Queues that do not exist, are paused, or
	// have max_reserved jobs leased are skipped. If a queue's jobs have groups, its order holds
	// within each group, and the groups of one priority take turns. The queues then take turns too.
	//
	// If no job is ready, the call waits for one, and returns OK without jobs when `wait` is over.
	//
	// If the caller cancels, its deadline passes or the connection breaks before the server has sent
	// the answer, the jobs go back to their queues as if they had never been handed out; only their
	// tokens have risen. Once the server has sent the answer, it cannot know whether the caller
	// received it. The jobs then stay leased until the leases expire, unless the caller used a
	// request_id: it can repeat the call to get the jobs, or set give_back to return them. Further
	// codes: UNAVAILABLE with NODE_UNAVAILABLE also when the node drains while the call waits; call
	// another node. RESOURCE_EXHAUSTED with REQUEST_TABLE_FULL (nothing was leased). Idempotency:
	// with a request_id. Without one, a repeat leases other jobs.
	// Options: permission=work queue_field=queues may_wait
	Reserve(context.Context, *ReserveRequest) (*ReserveResponse, error)
	// Deletes jobs whose leases the caller holds: the work is done. Final: a deleted job is never
	// handed out again. From feature level 10, a lease that has expired or lost its connection still
	// counts, until the job is handed out again or its worker fails it. So delete only finished work.
	// Item errors: JOB_NOT_FOUND, LEASE_INVALID (another worker may do the job again). Idempotency:
	// with a request_id. Without one, a repeat returns JOB_NOT_FOUND for jobs that were deleted.
	// Options: permission=work
	Delete(context.Context, *DeleteRequest) (*DeleteResponse, error)
	// Gives jobs back before their leases expire. They keep their ids, so they also keep their
	// places. Item errors: JOB_NOT_FOUND, LEASE_INVALID. Idempotency: with a request_id. Without one,
	// a repeat returns LEASE_INVALID for jobs that were settled.
	// Options: permission=work
	Release(context.Context, *ReleaseRequest) (*ReleaseResponse, error)
	// Renews leases: each starts again now. Item errors: JOB_NOT_FOUND, LEASE_INVALID (stop working
	// on it). Idempotency: repeating is harmless.
	// Options: permission=work
	Touch(context.Context, *TouchRequest) (*TouchResponse, error)
	// Sets jobs aside (JOB_STATE_BURIED, BY_WORKER) until they are kicked or deleted. Item errors:
	// JOB_NOT_FOUND, LEASE_INVALID. Idempotency: with a request_id. Without one, a repeat returns
	// LEASE_INVALID for jobs that were settled.
	// Options: permission=work
	Bury(context.Context, *BuryRequest) (*BuryResponse, error)
	// Ends a lease and enqueues up to 10000 follow-ups in any queues, all or nothing. Each of them
	// arrives exactly once, shortly after the answer or when its queue has room. Item errors:
	// JOB_NOT_FOUND, LEASE_INVALID. Further codes: RESOURCE_EXHAUSTED with OUTBOX_FULL (nothing
	// done). Idempotency: with a request_id. Without one, a repeat returns an item error and enqueues
	// nothing. COMPLETE_MODE_SUSPEND adds children instead of follow-ups.
	// Options: permission=work
	Complete(context.Context, *CompleteRequest) (*CompleteResponse, error)
	// Stores steps of a job whose lease the caller holds, and leaves the lease as it is. Item errors:
	// JOB_NOT_FOUND, LEASE_INVALID, TOO_MANY_STEPS. Idempotency: with a request_id. Without one, a
	// repeat stores the steps again, and readers ignore the copies.
	// Options: permission=work
	AddSteps(context.Context, *AddStepsRequest) (*AddStepsResponse, error)
	// Lists the steps of a job or of its record, oldest first. A stored step never changes. Needs the
	// permission to work on the job's queue or to inspect it. Further codes: NOT_FOUND with
	// JOB_NOT_FOUND. Idempotency: a read.
	// Options: permission=any read_only
	ListSteps(context.Context, *ListStepsRequest) (*ListStepsResponse, error)
	// Finishes a job as done without a lease, for example to answer an approval. Waits up to 5 s for
	// a child that is on its way to its queue. Further codes: NOT_FOUND with JOB_NOT_FOUND, also if a
	// child has not arrived yet, and FAILED_PRECONDITION with JOB_RESERVED. Idempotency: with a
	// request_id. Without one, a repeat returns JOB_NOT_FOUND.
	// Options: permission=work
	FinishJob(context.Context, *FinishJobRequest) (*FinishJobResponse, error)
	// Appends a message to a job's steps, where it waits until the handler receives it. Further
	// codes: NOT_FOUND with JOB_NOT_FOUND, RESOURCE_EXHAUSTED with TOO_MANY_MESSAGES, and with
	// or_enqueue those of Enqueue. Idempotency: with a request_id. Without one, a repeat is stored
	// again, and the handler skips it if it has a message_id.
	// Options: permission=enqueue
	SendMessage(context.Context, *SendMessageRequest) (*SendMessageResponse, error)
	// Makes buried or delayed jobs of a queue ready: oldest buried or soonest due first. Further
	// codes: NOT_FOUND with QUEUE_NOT_FOUND. Idempotency: with a request_id. Without one, a repeat
	// kicks more jobs. Suspended jobs are skipped; KickJobs makes them ready. From feature level 10,
	// a buried job stays if a waiting or running job has its dedup key. If that leaves nothing to
	// kick, the call fails with WARNING_REJECTED.
	// Options: permission=manage queue_field=queue
	Kick(context.Context, *KickRequest) (*KickResponse, error)
	// Makes 1..1000 buried or delayed jobs ready, by id. Item errors: JOB_NOT_FOUND,
	// JOB_NOT_KICKABLE, WARNING_REJECTED (see Kick). Idempotency: with a request_id. Without one, a
	// repeat returns JOB_NOT_KICKABLE for jobs that were kicked.
	// Options: permission=manage
	KickJobs(context.Context, *KickJobsRequest) (*KickJobsResponse, error)
	// Reads one job: by id, by dedup key, or the next of a state in a queue. Changes nothing and
	// leases nothing. Sees everything acknowledged before the call.
	// Further codes: NOT_FOUND with JOB_NOT_FOUND, or QUEUE_NOT_FOUND (next of a state only).
	// Idempotency: a read.
	// Options: permission=inspect queue_field=next.queue read_only
	Peek(context.Context, *PeekRequest) (*PeekResponse, error)
	// Lists a queue's jobs in one state, in the state's order: READY by (priority, id), DELAYED and
	// RESERVED by when that ends, BURIED and FINISHED by when that began. A job that does not move is
	// on exactly one page. A job that moves while you read the pages may be missing or appear twice.
	// Further codes: NOT_FOUND with QUEUE_NOT_FOUND. Idempotency: a read.
	// Options: permission=inspect queue_field=queue read_only
	ListJobs(context.Context, *ListJobsRequest) (*ListJobsResponse, error)
	// Returns a job once it is finished or buried, has new progress, or `wait` has passed. Outlasts a
	// failed leader. Needs the permission to enqueue to the job's queue or to inspect it. Further
	// codes: NOT_FOUND with JOB_NOT_FOUND, also if it finished without a record before the call.
	// NODE_UNAVAILABLE also if the node drains or is cut off meanwhile. Idempotency: a read.
	// Options: permission=any read_only may_wait
	WaitForJob(context.Context, *WaitForJobRequest) (*WaitForJobResponse, error)
	// Enqueues a copy of a finished job in its queue; the record stays. Also needs the permission to
	// enqueue there. Further codes: NOT_FOUND with JOB_NOT_FOUND, FAILED_PRECONDITION with
	// JOB_NOT_FINISHED, and those of a job in Enqueue. Idempotency: with a request_id.
	// Options: permission=manage
	RerunJob(context.Context, *RerunJobRequest) (*RerunJobResponse, error)
	// Replaces a failed job by a changed copy that is ready, in one step: there are never two jobs or
	// none. The job must be buried, be a dead letter, or wait for a retry, and be no part of a
	// workflow. Also needs the permission to enqueue there. Further codes: NOT_FOUND with
	// JOB_NOT_FOUND, FAILED_PRECONDITION with JOB_NOT_KICKABLE, RESOURCE_EXHAUSTED with
	// QUEUE_FULL_BYTES. Idempotency: with a request_id. Without one, a repeat returns JOB_NOT_FOUND.
	// Options: permission=manage queue_field=queue
	EditJob(context.Context, *EditJobRequest) (*EditJobResponse, error)
	// Deletes 1..1000 jobs by id, in any queue, without a lease. Item errors: JOB_NOT_FOUND,
	// JOB_RESERVED (a worker has it, and cancel_reserved is not set). Idempotency: with a request_id.
	// Without one, a repeat returns JOB_NOT_FOUND for jobs that were deleted.
	// Options: permission=manage
	DeleteJobs(context.Context, *DeleteJobsRequest) (*DeleteJobsResponse, error)
	// Deletes all jobs of a queue, or those in some states, at once, however many there are. Their
	// leases become invalid. The queue and its options stay. The jobs' bytes still count
	// (QueueCounts.bytes, Queue.max_bytes) until the server has collected the jobs in the background,
	// because it must look at each job to know its size. Further codes: NOT_FOUND with
	// QUEUE_NOT_FOUND. Idempotency: with a request_id. Without one, a repeat also deletes jobs that
	// were added in between. From feature level 10, reserved jobs end as their CancelMode says. If
	// more than 10000 of them would wait, the call fails with JOB_RESERVED. A purge of DELAYED
	// without all other states meets the guard purge_removes_more if a job is pending or suspended.
	// Options: permission=manage queue_field=queue
	PurgeQueue(context.Context, *PurgeQueueRequest) (*PurgeQueueResponse, error)
	// Stops handing out jobs of a queue, for a while or until ResumeQueue. Existing leases stay
	// valid, and jobs can still be enqueued. Pausing a paused queue replaces its pause. Further
	// codes: NOT_FOUND with QUEUE_NOT_FOUND, unless allow_missing. Idempotency: repeating restarts
	// the pause, and is harmless otherwise.
	// Options: permission=manage queue_field=queue
	PauseQueue(context.Context, *PauseQueueRequest) (*PauseQueueResponse, error)
	// Starts handing out jobs of a paused queue again. Resuming a queue that is not paused changes
	// nothing, except that it ends a hold by a subscriber's Retry-After. Further codes: NOT_FOUND
	// with QUEUE_NOT_FOUND. Idempotency: repeating is harmless.
	// Options: permission=manage queue_field=queue
	ResumeQueue(context.Context, *ResumeQueueRequest) (*ResumeQueueResponse, error)
	// Reads a queue's options and exact counts. Sees everything acknowledged before the call.
	// Further codes: NOT_FOUND with QUEUE_NOT_FOUND. Idempotency: a read.
	// Options: permission=inspect queue_field=name read_only
	GetQueue(context.Context, *GetQueueRequest) (*Queue, error)
	// Sets the options named by update_mask, and creates the queue if it does not exist. Returns the
	// queue with its new options. The queue then stays until DeleteQueue, even if it is empty and has
	// only defaults. Further codes: RESOURCE_EXHAUSTED with TOO_MANY_QUEUES. Idempotency: repeating
	// is harmless.
	// Options: permission=manage queue_field=queue.name
	UpdateQueue(context.Context, *UpdateQueueRequest) (*Queue, error)
	// Lists all queues by name, in byte order, with their options and counts. Each queue's counts are
	// exact, but the queues are counted at different moments. A queue that exists throughout is
	// listed exactly once. Idempotency: a read.
	// Options: permission=any read_only
	ListQueues(context.Context, *ListQueuesRequest) (*ListQueuesResponse, error)
	// Lists a queue's groups by name, in byte order, with their counts and why they wait. A group
	// that exists throughout is listed exactly once. Jobs without a group are not listed. Further
	// codes: NOT_FOUND with QUEUE_NOT_FOUND. Idempotency: a read.
	//
	// Without a queue, it lists the groups of all queues that the caller may inspect. With an order,
	// it returns those with the largest or the oldest backlog.
	// Options: permission=inspect queue_field=queue read_only
	ListGroups(context.Context, *ListGroupsRequest) (*ListGroupsResponse, error)
	// Gives one group its own limits, or pauses it. The group need not have jobs, and the queue is
	// created if necessary. A group with overrides stays, and so does its queue. Existing leases stay
	// valid. Returns the group. Further codes: RESOURCE_EXHAUSTED with TOO_MANY_OVERRIDES or
	// TOO_MANY_QUEUES. Removing overrides never fails for these, and creates no queue. Idempotency:
	// repeating is harmless.
	// Options: permission=manage queue_field=queue
	UpdateGroup(context.Context, *UpdateGroupRequest) (*JobGroup, error)
	// Reads a batch's progress. Any permission for its queue allows this. Further codes: NOT_FOUND
	// with BATCH_NOT_FOUND. Idempotency: a read.
	// Options: permission=any queue_field=queue read_only
	GetBatch(context.Context, *GetBatchRequest) (*Batch, error)
	// Lists the batches of the queues that the caller may inspect, by queue and then by name.
	// Idempotency: a read.
	// Options: permission=any queue_field=queue read_only
	ListBatches(context.Context, *ListBatchesRequest) (*ListBatchesResponse, error)
	// Closes a batch and deletes its pending jobs in the background, including reserved ones. Its
	// on_end job is then enqueued. Returns the batch. One that has ended does not change. Further
	// codes: NOT_FOUND with BATCH_NOT_FOUND. Idempotency: repeating is harmless.
	// Options: permission=enqueue queue_field=queue
	CancelBatch(context.Context, *CancelBatchRequest) (*Batch, error)
	// Deletes a queue with its options and all its jobs, whatever their states; their leases become
	// invalid. A later enqueue creates a new queue with that name. Further codes: NOT_FOUND with
	// QUEUE_NOT_FOUND. Idempotency: with a request_id. Without one, a repeat returns QUEUE_NOT_FOUND.
	// Options: permission=manage queue_field=name
	DeleteQueue(context.Context, *DeleteQueueRequest) (*DeleteQueueResponse, error)
	// Reads the queues' defaults. Sees everything acknowledged before the call. Idempotency: a read.
	// Options: permission=any read_only
	GetQueueDefaults(context.Context, *GetQueueDefaultsRequest) (*QueueDefaults, error)
	// Changes what applies to queues that do not say otherwise, in the whole cluster and from now on.
	// Answers the defaults as they are then. If it fails, some queues may follow the new ones: repeat
	// it. Idempotency: repeating is harmless.
	// Options: permission=admin
	UpdateQueueDefaults(context.Context, *UpdateQueueDefaultsRequest) (*QueueDefaults, error)
	// Enqueues many jobs without waiting for each answer: the client sends messages of 1..1000 jobs,
	// the server acknowledges them in batches. Messages for one queue are executed in the order sent.
	// A message that is refused does not end the stream. The client half-closes when it has sent
	// everything. The server acknowledges the rest and ends with OK. When the stream breaks, messages
	// without acknowledgement may or may not have been executed: send them again with the same
	// request_ids on another stream. Further codes: none; a draining node acknowledges what it has
	// read and ends with UNAVAILABLE. Idempotency: with a request_id in each message.
	// Options: permission=enqueue queue_field=queue
	EnqueueStream(grpc.BidiStreamingServer[EnqueueStreamRequest, EnqueueStreamResponse]) error
	// Everything that a worker does, on one stream: it subscribes with credits, the server pushes
	// leased jobs, and the worker settles them and gets the results. The client half-closes when it
	// wants no more jobs: the server answers outstanding settlements and ends with OK. Further codes:
	// FAILED_PRECONDITION never ends the stream. INVALID_ARGUMENT does, for example if the first
	// message does not subscribe, or a later one does. Idempotency: settlements as in the unary
	// calls, with their request_ids.
	// Options: permission=work queue_field=subscribe.queues work_stream
	Work(grpc.BidiStreamingServer[WorkRequest, WorkResponse]) error
	// Says which jobs have arrived on a Work stream that broke. Those leases stay valid. The stream's
	// other jobs return at once, without an attempt, and it gets no more. Idempotency: each shard
	// applies only the first report, so repeat it until it returns OK.
	// Options: permission=work queue_field=queues
	ReportLeases(context.Context, *ReportLeasesRequest) (*ReportLeasesResponse, error)
	mustEmbedUnimplementedHoldfastServer()
}

// UnimplementedHoldfastServer must be embedded to have
// forward compatible implementations.
//
// NOTE: this should be embedded by value instead of pointer to avoid a nil
// pointer dereference when methods are called.
type UnimplementedHoldfastServer struct{}

func (UnimplementedHoldfastServer) Enqueue(context.Context, *EnqueueRequest) (*EnqueueResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method Enqueue not implemented")
}
func (UnimplementedHoldfastServer) EnqueuePending(context.Context, *EnqueuePendingRequest) (*EnqueuePendingResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method EnqueuePending not implemented")
}
func (UnimplementedHoldfastServer) SettlePending(context.Context, *SettlePendingRequest) (*SettlePendingResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method SettlePending not implemented")
}
func (UnimplementedHoldfastServer) Reserve(context.Context, *ReserveRequest) (*ReserveResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method Reserve not implemented")
}
func (UnimplementedHoldfastServer) Delete(context.Context, *DeleteRequest) (*DeleteResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method Delete not implemented")
}
func (UnimplementedHoldfastServer) Release(context.Context, *ReleaseRequest) (*ReleaseResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method Release not implemented")
}
func (UnimplementedHoldfastServer) Touch(context.Context, *TouchRequest) (*TouchResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method Touch not implemented")
}
func (UnimplementedHoldfastServer) Bury(context.Context, *BuryRequest) (*BuryResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method Bury not implemented")
}
func (UnimplementedHoldfastServer) Complete(context.Context, *CompleteRequest) (*CompleteResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method Complete not implemented")
}
func (UnimplementedHoldfastServer) AddSteps(context.Context, *AddStepsRequest) (*AddStepsResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method AddSteps not implemented")
}
func (UnimplementedHoldfastServer) ListSteps(context.Context, *ListStepsRequest) (*ListStepsResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method ListSteps not implemented")
}
func (UnimplementedHoldfastServer) FinishJob(context.Context, *FinishJobRequest) (*FinishJobResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method FinishJob not implemented")
}
func (UnimplementedHoldfastServer) SendMessage(context.Context, *SendMessageRequest) (*SendMessageResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method SendMessage not implemented")
}
func (UnimplementedHoldfastServer) Kick(context.Context, *KickRequest) (*KickResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method Kick not implemented")
}
func (UnimplementedHoldfastServer) KickJobs(context.Context, *KickJobsRequest) (*KickJobsResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method KickJobs not implemented")
}
func (UnimplementedHoldfastServer) Peek(context.Context, *PeekRequest) (*PeekResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method Peek not implemented")
}
func (UnimplementedHoldfastServer) ListJobs(context.Context, *ListJobsRequest) (*ListJobsResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method ListJobs not implemented")
}
func (UnimplementedHoldfastServer) WaitForJob(context.Context, *WaitForJobRequest) (*WaitForJobResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method WaitForJob not implemented")
}
func (UnimplementedHoldfastServer) RerunJob(context.Context, *RerunJobRequest) (*RerunJobResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method RerunJob not implemented")
}
func (UnimplementedHoldfastServer) EditJob(context.Context, *EditJobRequest) (*EditJobResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method EditJob not implemented")
}
func (UnimplementedHoldfastServer) DeleteJobs(context.Context, *DeleteJobsRequest) (*DeleteJobsResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method DeleteJobs not implemented")
}
func (UnimplementedHoldfastServer) PurgeQueue(context.Context, *PurgeQueueRequest) (*PurgeQueueResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method PurgeQueue not implemented")
}
func (UnimplementedHoldfastServer) PauseQueue(context.Context, *PauseQueueRequest) (*PauseQueueResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method PauseQueue not implemented")
}
func (UnimplementedHoldfastServer) ResumeQueue(context.Context, *ResumeQueueRequest) (*ResumeQueueResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method ResumeQueue not implemented")
}
func (UnimplementedHoldfastServer) GetQueue(context.Context, *GetQueueRequest) (*Queue, error) {
	return nil, status.Error(codes.Unimplemented, "method GetQueue not implemented")
}
func (UnimplementedHoldfastServer) UpdateQueue(context.Context, *UpdateQueueRequest) (*Queue, error) {
	return nil, status.Error(codes.Unimplemented, "method UpdateQueue not implemented")
}
func (UnimplementedHoldfastServer) ListQueues(context.Context, *ListQueuesRequest) (*ListQueuesResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method ListQueues not implemented")
}
func (UnimplementedHoldfastServer) ListGroups(context.Context, *ListGroupsRequest) (*ListGroupsResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method ListGroups not implemented")
}
func (UnimplementedHoldfastServer) UpdateGroup(context.Context, *UpdateGroupRequest) (*JobGroup, error) {
	return nil, status.Error(codes.Unimplemented, "method UpdateGroup not implemented")
}
func (UnimplementedHoldfastServer) GetBatch(context.Context, *GetBatchRequest) (*Batch, error) {
	return nil, status.Error(codes.Unimplemented, "method GetBatch not implemented")
}
func (UnimplementedHoldfastServer) ListBatches(context.Context, *ListBatchesRequest) (*ListBatchesResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method ListBatches not implemented")
}
func (UnimplementedHoldfastServer) CancelBatch(context.Context, *CancelBatchRequest) (*Batch, error) {
	return nil, status.Error(codes.Unimplemented, "method CancelBatch not implemented")
}
func (UnimplementedHoldfastServer) DeleteQueue(context.Context, *DeleteQueueRequest) (*DeleteQueueResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method DeleteQueue not implemented")
}
func (UnimplementedHoldfastServer) GetQueueDefaults(context.Context, *GetQueueDefaultsRequest) (*QueueDefaults, error) {
	return nil, status.Error(codes.Unimplemented, "method GetQueueDefaults not implemented")
}
func (UnimplementedHoldfastServer) UpdateQueueDefaults(context.Context, *UpdateQueueDefaultsRequest) (*QueueDefaults, error) {
	return nil, status.Error(codes.Unimplemented, "method UpdateQueueDefaults not implemented")
}
func (UnimplementedHoldfastServer) EnqueueStream(grpc.BidiStreamingServer[EnqueueStreamRequest, EnqueueStreamResponse]) error {
	return status.Error(codes.Unimplemented, "method EnqueueStream not implemented")
}
func (UnimplementedHoldfastServer) Work(grpc.BidiStreamingServer[WorkRequest, WorkResponse]) error {
	return status.Error(codes.Unimplemented, "method Work not implemented")
}
func (UnimplementedHoldfastServer) ReportLeases(context.Context, *ReportLeasesRequest) (*ReportLeasesResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method ReportLeases not implemented")
}
func (UnimplementedHoldfastServer) mustEmbedUnimplementedHoldfastServer() {}
func (UnimplementedHoldfastServer) testEmbeddedByValue()                  {}

// UnsafeHoldfastServer may be embedded to opt out of forward compatibility for this service.
// Use of this interface is not recommended, as added methods to HoldfastServer will
// result in compilation errors.
type UnsafeHoldfastServer interface {
	mustEmbedUnimplementedHoldfastServer()
}

func RegisterHoldfastServer(s grpc.ServiceRegistrar, srv HoldfastServer) {
	// If the following call panics, it indicates UnimplementedHoldfastServer was
	// embedded by pointer and is nil.  This will cause panics if an
	// unimplemented method is ever invoked, so we test this at initialization
	// time to prevent it from happening at runtime later due to I/O.
	if t, ok := srv.(interface{ testEmbeddedByValue() }); ok {
		t.testEmbeddedByValue()
	}
	s.RegisterService(&Holdfast_ServiceDesc, srv)
}

func _Holdfast_Enqueue_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(EnqueueRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).Enqueue(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_Enqueue_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).Enqueue(ctx, req.(*EnqueueRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_EnqueuePending_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(EnqueuePendingRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).EnqueuePending(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_EnqueuePending_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).EnqueuePending(ctx, req.(*EnqueuePendingRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_SettlePending_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(SettlePendingRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).SettlePending(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_SettlePending_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).SettlePending(ctx, req.(*SettlePendingRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_Reserve_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(ReserveRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).Reserve(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_Reserve_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).Reserve(ctx, req.(*ReserveRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_Delete_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(DeleteRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).Delete(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_Delete_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).Delete(ctx, req.(*DeleteRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_Release_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(ReleaseRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).Release(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_Release_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).Release(ctx, req.(*ReleaseRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_Touch_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(TouchRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).Touch(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_Touch_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).Touch(ctx, req.(*TouchRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_Bury_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(BuryRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).Bury(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_Bury_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).Bury(ctx, req.(*BuryRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_Complete_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(CompleteRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).Complete(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_Complete_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).Complete(ctx, req.(*CompleteRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_AddSteps_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(AddStepsRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).AddSteps(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_AddSteps_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).AddSteps(ctx, req.(*AddStepsRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_ListSteps_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(ListStepsRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).ListSteps(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_ListSteps_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).ListSteps(ctx, req.(*ListStepsRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_FinishJob_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(FinishJobRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).FinishJob(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_FinishJob_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).FinishJob(ctx, req.(*FinishJobRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_SendMessage_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(SendMessageRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).SendMessage(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_SendMessage_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).SendMessage(ctx, req.(*SendMessageRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_Kick_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(KickRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).Kick(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_Kick_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).Kick(ctx, req.(*KickRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_KickJobs_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(KickJobsRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).KickJobs(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_KickJobs_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).KickJobs(ctx, req.(*KickJobsRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_Peek_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(PeekRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).Peek(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_Peek_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).Peek(ctx, req.(*PeekRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_ListJobs_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(ListJobsRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).ListJobs(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_ListJobs_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).ListJobs(ctx, req.(*ListJobsRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_WaitForJob_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(WaitForJobRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).WaitForJob(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_WaitForJob_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).WaitForJob(ctx, req.(*WaitForJobRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_RerunJob_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(RerunJobRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).RerunJob(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_RerunJob_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).RerunJob(ctx, req.(*RerunJobRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_EditJob_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(EditJobRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).EditJob(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_EditJob_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).EditJob(ctx, req.(*EditJobRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_DeleteJobs_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(DeleteJobsRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).DeleteJobs(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_DeleteJobs_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).DeleteJobs(ctx, req.(*DeleteJobsRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_PurgeQueue_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(PurgeQueueRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).PurgeQueue(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_PurgeQueue_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).PurgeQueue(ctx, req.(*PurgeQueueRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_PauseQueue_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(PauseQueueRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).PauseQueue(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_PauseQueue_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).PauseQueue(ctx, req.(*PauseQueueRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_ResumeQueue_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(ResumeQueueRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).ResumeQueue(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_ResumeQueue_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).ResumeQueue(ctx, req.(*ResumeQueueRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_GetQueue_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(GetQueueRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).GetQueue(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_GetQueue_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).GetQueue(ctx, req.(*GetQueueRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_UpdateQueue_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(UpdateQueueRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).UpdateQueue(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_UpdateQueue_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).UpdateQueue(ctx, req.(*UpdateQueueRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_ListQueues_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(ListQueuesRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).ListQueues(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_ListQueues_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).ListQueues(ctx, req.(*ListQueuesRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_ListGroups_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(ListGroupsRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).ListGroups(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_ListGroups_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).ListGroups(ctx, req.(*ListGroupsRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_UpdateGroup_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(UpdateGroupRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).UpdateGroup(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_UpdateGroup_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).UpdateGroup(ctx, req.(*UpdateGroupRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_GetBatch_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(GetBatchRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).GetBatch(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_GetBatch_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).GetBatch(ctx, req.(*GetBatchRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_ListBatches_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(ListBatchesRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).ListBatches(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_ListBatches_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).ListBatches(ctx, req.(*ListBatchesRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_CancelBatch_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(CancelBatchRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).CancelBatch(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_CancelBatch_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).CancelBatch(ctx, req.(*CancelBatchRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_DeleteQueue_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(DeleteQueueRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).DeleteQueue(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_DeleteQueue_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).DeleteQueue(ctx, req.(*DeleteQueueRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_GetQueueDefaults_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(GetQueueDefaultsRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).GetQueueDefaults(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_GetQueueDefaults_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).GetQueueDefaults(ctx, req.(*GetQueueDefaultsRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_UpdateQueueDefaults_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(UpdateQueueDefaultsRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).UpdateQueueDefaults(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_UpdateQueueDefaults_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).UpdateQueueDefaults(ctx, req.(*UpdateQueueDefaultsRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Holdfast_EnqueueStream_Handler(srv interface{}, stream grpc.ServerStream) error {
	return srv.(HoldfastServer).EnqueueStream(&grpc.GenericServerStream[EnqueueStreamRequest, EnqueueStreamResponse]{ServerStream: stream})
}

// This type alias is provided for backwards compatibility with existing code that references the prior non-generic stream type by name.
type Holdfast_EnqueueStreamServer = grpc.BidiStreamingServer[EnqueueStreamRequest, EnqueueStreamResponse]

func _Holdfast_Work_Handler(srv interface{}, stream grpc.ServerStream) error {
	return srv.(HoldfastServer).Work(&grpc.GenericServerStream[WorkRequest, WorkResponse]{ServerStream: stream})
}

// This type alias is provided for backwards compatibility with existing code that references the prior non-generic stream type by name.
type Holdfast_WorkServer = grpc.BidiStreamingServer[WorkRequest, WorkResponse]

func _Holdfast_ReportLeases_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(ReportLeasesRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(HoldfastServer).ReportLeases(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Holdfast_ReportLeases_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(HoldfastServer).ReportLeases(ctx, req.(*ReportLeasesRequest))
	}
	return interceptor(ctx, in, info, handler)
}

// Holdfast_ServiceDesc is the grpc.ServiceDesc for Holdfast service.
// It's only intended for direct use with grpc.RegisterService,
// and not to be introspected or modified (even as a copy)
var Holdfast_ServiceDesc = grpc.ServiceDesc{
	ServiceName: "holdfast.v1.Holdfast",
	HandlerType: (*HoldfastServer)(nil),
	Methods: []grpc.MethodDesc{
		{
			MethodName: "Enqueue",
			Handler:    _Holdfast_Enqueue_Handler,
		},
		{
			MethodName: "EnqueuePending",
			Handler:    _Holdfast_EnqueuePending_Handler,
		},
		{
			MethodName: "SettlePending",
			Handler:    _Holdfast_SettlePending_Handler,
		},
		{
			MethodName: "Reserve",
			Handler:    _Holdfast_Reserve_Handler,
		},
		{
			MethodName: "Delete",
			Handler:    _Holdfast_Delete_Handler,
		},
		{
			MethodName: "Release",
			Handler:    _Holdfast_Release_Handler,
		},
		{
			MethodName: "Touch",
			Handler:    _Holdfast_Touch_Handler,
		},
		{
			MethodName: "Bury",
			Handler:    _Holdfast_Bury_Handler,
		},
		{
			MethodName: "Complete",
			Handler:    _Holdfast_Complete_Handler,
		},
		{
			MethodName: "AddSteps",
			Handler:    _Holdfast_AddSteps_Handler,
		},
		{
			MethodName: "ListSteps",
			Handler:    _Holdfast_ListSteps_Handler,
		},
		{
			MethodName: "FinishJob",
			Handler:    _Holdfast_FinishJob_Handler,
		},
		{
			MethodName: "SendMessage",
			Handler:    _Holdfast_SendMessage_Handler,
		},
		{
			MethodName: "Kick",
			Handler:    _Holdfast_Kick_Handler,
		},
		{
			MethodName: "KickJobs",
			Handler:    _Holdfast_KickJobs_Handler,
		},
		{
			MethodName: "Peek",
			Handler:    _Holdfast_Peek_Handler,
		},
		{
			MethodName: "ListJobs",
			Handler:    _Holdfast_ListJobs_Handler,
		},
		{
			MethodName: "WaitForJob",
			Handler:    _Holdfast_WaitForJob_Handler,
		},
		{
			MethodName: "RerunJob",
			Handler:    _Holdfast_RerunJob_Handler,
		},
		{
			MethodName: "EditJob",
			Handler:    _Holdfast_EditJob_Handler,
		},
		{
			MethodName: "DeleteJobs",
			Handler:    _Holdfast_DeleteJobs_Handler,
		},
		{
			MethodName: "PurgeQueue",
			Handler:    _Holdfast_PurgeQueue_Handler,
		},
		{
			MethodName: "PauseQueue",
			Handler:    _Holdfast_PauseQueue_Handler,
		},
		{
			MethodName: "ResumeQueue",
			Handler:    _Holdfast_ResumeQueue_Handler,
		},
		{
			MethodName: "GetQueue",
			Handler:    _Holdfast_GetQueue_Handler,
		},
		{
			MethodName: "UpdateQueue",
			Handler:    _Holdfast_UpdateQueue_Handler,
		},
		{
			MethodName: "ListQueues",
			Handler:    _Holdfast_ListQueues_Handler,
		},
		{
			MethodName: "ListGroups",
			Handler:    _Holdfast_ListGroups_Handler,
		},
		{
			MethodName: "UpdateGroup",
			Handler:    _Holdfast_UpdateGroup_Handler,
		},
		{
			MethodName: "GetBatch",
			Handler:    _Holdfast_GetBatch_Handler,
		},
		{
			MethodName: "ListBatches",
			Handler:    _Holdfast_ListBatches_Handler,
		},
		{
			MethodName: "CancelBatch",
			Handler:    _Holdfast_CancelBatch_Handler,
		},
		{
			MethodName: "DeleteQueue",
			Handler:    _Holdfast_DeleteQueue_Handler,
		},
		{
			MethodName: "GetQueueDefaults",
			Handler:    _Holdfast_GetQueueDefaults_Handler,
		},
		{
			MethodName: "UpdateQueueDefaults",
			Handler:    _Holdfast_UpdateQueueDefaults_Handler,
		},
		{
			MethodName: "ReportLeases",
			Handler:    _Holdfast_ReportLeases_Handler,
		},
	},
	Streams: []grpc.StreamDesc{
		{
			StreamName:    "EnqueueStream",
			Handler:       _Holdfast_EnqueueStream_Handler,
			ServerStreams: true,
			ClientStreams: true,
		},
		{
			StreamName:    "Work",
			Handler:       _Holdfast_Work_Handler,
			ServerStreams: true,
			ClientStreams: true,
		},
	},
	Metadata: "holdfast/v1/holdfast.proto",
}
