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

// Code generated by protoc-gen-go. DO NOT EDIT.
// versions:
// 	protoc-gen-go v1.36.12
// source: holdfast/v1/holdfast.proto

package holdfastv1

import (
	status "google.golang.org/genproto/googleapis/rpc/status"
	protoreflect "google.golang.org/protobuf/reflect/protoreflect"
	protoimpl "google.golang.org/protobuf/runtime/protoimpl"
	durationpb "google.golang.org/protobuf/types/known/durationpb"
	fieldmaskpb "google.golang.org/protobuf/types/known/fieldmaskpb"
	reflect "reflect"
	sync "sync"
	unsafe "unsafe"
)

const (
	// Verify that this generated code is sufficiently up-to-date.
	_ = protoimpl.EnforceVersion(20 - protoimpl.MinVersion)
	// Verify that runtime/protoimpl is sufficiently up-to-date.
	_ = protoimpl.EnforceVersion(protoimpl.MaxVersion - 20)
)

// Which jobs Kick looks at.
type KickFrom int32

const (
	// The default, BURIED.
	KickFrom_KICK_FROM_UNSPECIFIED KickFrom = 0
	// Only buried ones if there are any, otherwise delayed ones.
	KickFrom_KICK_FROM_BURIED_ELSE_DELAYED KickFrom = 1
	// Only buried ones.
	KickFrom_KICK_FROM_BURIED KickFrom = 2
	// Only delayed ones.
	KickFrom_KICK_FROM_DELAYED KickFrom = 3
)

// Enum value maps for KickFrom.
var (
	KickFrom_name = map[int32]string{
		0: "KICK_FROM_UNSPECIFIED",
		1: "KICK_FROM_BURIED_ELSE_DELAYED",
		2: "KICK_FROM_BURIED",
		3: "KICK_FROM_DELAYED",
	}
	KickFrom_value = map[string]int32{
		"KICK_FROM_UNSPECIFIED":         0,
		"KICK_FROM_BURIED_ELSE_DELAYED": 1,
		"KICK_FROM_BURIED":              2,
		"KICK_FROM_DELAYED":             3,
	}
)

func (x KickFrom) Enum() *KickFrom {
	p := new(KickFrom)
	*p = x
	return p
}

func (x KickFrom) String() string {
	return protoimpl.X.EnumStringOf(x.Descriptor(), protoreflect.EnumNumber(x))
}

func (KickFrom) Descriptor() protoreflect.EnumDescriptor {
	return file_holdfast_v1_holdfast_proto_enumTypes[0].Descriptor()
}

func (KickFrom) Type() protoreflect.EnumType {
	return &file_holdfast_v1_holdfast_proto_enumTypes[0]
}

func (x KickFrom) Number() protoreflect.EnumNumber {
	return protoreflect.EnumNumber(x)
}

// Deprecated: Use KickFrom.Descriptor instead.
func (KickFrom) EnumDescriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{0}
}

// The order of ListQueues. Ties are ordered by name.
type QueueOrder int32

const (
	// The default: by name.
	QueueOrder_QUEUE_ORDER_UNSPECIFIED QueueOrder = 0
	// By name, with Queue.activity.
	QueueOrder_QUEUE_ORDER_NAME QueueOrder = 1
	// The queues of stopped shards first. Then by the worst problem, buried jobs and ready jobs.
	QueueOrder_QUEUE_ORDER_TROUBLE QueueOrder = 2
	// Most ready jobs first.
	QueueOrder_QUEUE_ORDER_READY QueueOrder = 3
	// The oldest ready job first.
	QueueOrder_QUEUE_ORDER_AGE QueueOrder = 4
	// Most buried jobs first.
	QueueOrder_QUEUE_ORDER_BURIED QueueOrder = 5
	// Most failures per minute first.
	QueueOrder_QUEUE_ORDER_FAILURES QueueOrder = 6
	// Most jobs enqueued and deleted per minute first.
	QueueOrder_QUEUE_ORDER_THROUGHPUT QueueOrder = 7
)

// Enum value maps for QueueOrder.
var (
	QueueOrder_name = map[int32]string{
		0: "QUEUE_ORDER_UNSPECIFIED",
		1: "QUEUE_ORDER_NAME",
		2: "QUEUE_ORDER_TROUBLE",
		3: "QUEUE_ORDER_READY",
		4: "QUEUE_ORDER_AGE",
		5: "QUEUE_ORDER_BURIED",
		6: "QUEUE_ORDER_FAILURES",
		7: "QUEUE_ORDER_THROUGHPUT",
	}
	QueueOrder_value = map[string]int32{
		"QUEUE_ORDER_UNSPECIFIED": 0,
		"QUEUE_ORDER_NAME":        1,
		"QUEUE_ORDER_TROUBLE":     2,
		"QUEUE_ORDER_READY":       3,
		"QUEUE_ORDER_AGE":         4,
		"QUEUE_ORDER_BURIED":      5,
		"QUEUE_ORDER_FAILURES":    6,
		"QUEUE_ORDER_THROUGHPUT":  7,
	}
)

func (x QueueOrder) Enum() *QueueOrder {
	p := new(QueueOrder)
	*p = x
	return p
}

func (x QueueOrder) String() string {
	return protoimpl.X.EnumStringOf(x.Descriptor(), protoreflect.EnumNumber(x))
}

func (QueueOrder) Descriptor() protoreflect.EnumDescriptor {
	return file_holdfast_v1_holdfast_proto_enumTypes[1].Descriptor()
}

func (QueueOrder) Type() protoreflect.EnumType {
	return &file_holdfast_v1_holdfast_proto_enumTypes[1]
}

func (x QueueOrder) Number() protoreflect.EnumNumber {
	return protoreflect.EnumNumber(x)
}

// Deprecated: Use QueueOrder.Descriptor instead.
func (QueueOrder) EnumDescriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{1}
}

// For Reserve.
type ReserveRequest struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// Names of the queues to take from. 1..1000. They need not exist. Duplicates are ignored. The
	// order does not matter. Required.
	Queues []string `protobuf:"bytes,1,rep,name=queues,proto3" json:"queues,omitempty"`
	// The maximum number of jobs to lease. 0..1000. Default and 0: 1. The answer has fewer if fewer
	// are ready, or if more would exceed 3 MiB of payloads (a single job always fits).
	MaxJobs uint32 `protobuf:"varint,2,opt,name=max_jobs,json=maxJobs,proto3" json:"max_jobs,omitempty"`
	// How long to wait for the first job if none is ready. 0..1 day. Unset or 0: do not wait. Give
	// the call a deadline that is some seconds longer than this. With a shorter one, the call fails
	// with DEADLINE_EXCEEDED instead of returning without jobs, and a job that is leased at that
	// moment may be unavailable until its lease expires.
	Wait *durationpb.Duration `protobuf:"bytes,3,opt,name=wait,proto3" json:"wait,omitempty"`
	// How long the leases last. 1 ms..30 days. Unset or 0: each job's own.
	Lease *durationpb.Duration `protobuf:"bytes,4,opt,name=lease,proto3" json:"lease,omitempty"`
	// See the top of this file. Set by the client. Empty: none. A repeat returns the jobs of the
	// first call whose leases are still valid, and renews these leases. It leases no other jobs. So
	// if the jobs have gone back in the meantime, it returns none and does not wait: then use a new
	// request_id. A call that found no ready job is not remembered, and can be repeated with the same
	// request_id.
	RequestId string `protobuf:"bytes,5,opt,name=request_id,json=requestId,proto3" json:"request_id,omitempty"`
	// How long `request_id` is remembered; see the top of this file. 1 s to 5 min; unset: 5 min.
	RequestIdLifetime *durationpb.Duration `protobuf:"bytes,6,opt,name=request_id_lifetime,json=requestIdLifetime,proto3" json:"request_id_lifetime,omitempty"`
	// True: gives back the jobs that a call with this request_id and these queues got, as if it had
	// never been made, and leases none. For a caller that cancelled that call, or whose deadline
	// passed, and that does not repeat it. The answer has no jobs. Requires a request_id; the other
	// fields are ignored. Default: false.
	GiveBack bool `protobuf:"varint,7,opt,name=give_back,json=giveBack,proto3" json:"give_back,omitempty"`
	// Identifies the worker in Manage.ListWorkers and Job.holder. Without a name, it is not listed.
	Worker *WorkerIdentity `protobuf:"bytes,8,opt,name=worker,proto3" json:"worker,omitempty"`
	// Fails with QUEUE_CHANGED unless the queue exists and has this Queue.revision. Only with one
	// queue. It is tested when the call begins, and when it would get a job. 0: no condition.
	ExpectedRevision uint64 `protobuf:"varint,9,opt,name=expected_revision,json=expectedRevision,proto3" json:"expected_revision,omitempty"`
	// True: the jobs remember when they were handed out, even without a record, and the answer has
	// Job.first_start_time and Job.start_time. Default: false.
	NoteStart bool `protobuf:"varint,10,opt,name=note_start,json=noteStart,proto3" json:"note_start,omitempty"`
	// As in EnqueueRequest. Set it in a give_back as in its call. Default: false.
	RequestIdInSlot bool `protobuf:"varint,11,opt,name=request_id_in_slot,json=requestIdInSlot,proto3" json:"request_id_in_slot,omitempty"`
	// As in Subscribe. Default: false.
	KnowsWaits    bool `protobuf:"varint,12,opt,name=knows_waits,json=knowsWaits,proto3" json:"knows_waits,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ReserveRequest) Reset() {
	*x = ReserveRequest{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[0]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ReserveRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ReserveRequest) ProtoMessage() {}

func (x *ReserveRequest) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[0]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ReserveRequest.ProtoReflect.Descriptor instead.
func (*ReserveRequest) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{0}
}

func (x *ReserveRequest) GetQueues() []string {
	if x != nil {
		return x.Queues
	}
	return nil
}

func (x *ReserveRequest) GetMaxJobs() uint32 {
	if x != nil {
		return x.MaxJobs
	}
	return 0
}

func (x *ReserveRequest) GetWait() *durationpb.Duration {
	if x != nil {
		return x.Wait
	}
	return nil
}

func (x *ReserveRequest) GetLease() *durationpb.Duration {
	if x != nil {
		return x.Lease
	}
	return nil
}

func (x *ReserveRequest) GetRequestId() string {
	if x != nil {
		return x.RequestId
	}
	return ""
}

func (x *ReserveRequest) GetRequestIdLifetime() *durationpb.Duration {
	if x != nil {
		return x.RequestIdLifetime
	}
	return nil
}

func (x *ReserveRequest) GetGiveBack() bool {
	if x != nil {
		return x.GiveBack
	}
	return false
}

func (x *ReserveRequest) GetWorker() *WorkerIdentity {
	if x != nil {
		return x.Worker
	}
	return nil
}

func (x *ReserveRequest) GetExpectedRevision() uint64 {
	if x != nil {
		return x.ExpectedRevision
	}
	return 0
}

func (x *ReserveRequest) GetNoteStart() bool {
	if x != nil {
		return x.NoteStart
	}
	return false
}

func (x *ReserveRequest) GetRequestIdInSlot() bool {
	if x != nil {
		return x.RequestIdInSlot
	}
	return false
}

func (x *ReserveRequest) GetKnowsWaits() bool {
	if x != nil {
		return x.KnowsWaits
	}
	return false
}

// From Reserve.
type ReserveResponse struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// The jobs, each with its lease, in the order in which they were chosen (see the method). Empty:
	// no job became ready within `wait`.
	Jobs []*Job `protobuf:"bytes,1,rep,name=jobs,proto3" json:"jobs,omitempty"`
	// True if these are the jobs that an earlier call with the same request_id got. If there are
	// none, their leases are no longer valid.
	Replayed      bool `protobuf:"varint,2,opt,name=replayed,proto3" json:"replayed,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ReserveResponse) Reset() {
	*x = ReserveResponse{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[1]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ReserveResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ReserveResponse) ProtoMessage() {}

func (x *ReserveResponse) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[1]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ReserveResponse.ProtoReflect.Descriptor instead.
func (*ReserveResponse) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{1}
}

func (x *ReserveResponse) GetJobs() []*Job {
	if x != nil {
		return x.Jobs
	}
	return nil
}

func (x *ReserveResponse) GetReplayed() bool {
	if x != nil {
		return x.Replayed
	}
	return false
}

// For Kick.
type KickRequest struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// The queue's name. Required.
	Queue string `protobuf:"bytes,1,opt,name=queue,proto3" json:"queue,omitempty"`
	// The maximum number of jobs to kick. 1..1000000. Required. A call for more than 1000 is executed
	// in several steps: if it fails midway, some jobs have been kicked.
	MaxJobs uint32 `protobuf:"varint,2,opt,name=max_jobs,json=maxJobs,proto3" json:"max_jobs,omitempty"`
	// Which jobs. Default: BURIED_ELSE_DELAYED.
	From KickFrom `protobuf:"varint,3,opt,name=from,proto3,enum=holdfast.v1.KickFrom" json:"from,omitempty"`
	// See the top of this file. Set by the client. Empty: none. With one, max_jobs is at most 1000.
	RequestId string `protobuf:"bytes,4,opt,name=request_id,json=requestId,proto3" json:"request_id,omitempty"`
	// How long `request_id` is remembered; see holdfast.proto. 1 s to 5 min; unset: 5 min.
	RequestIdLifetime *durationpb.Duration `protobuf:"bytes,5,opt,name=request_id_lifetime,json=requestIdLifetime,proto3" json:"request_id_lifetime,omitempty"`
	// True: also ends the sleeps of workflows. Default: false.
	IncludeSleeping bool `protobuf:"varint,6,opt,name=include_sleeping,json=includeSleeping,proto3" json:"include_sleeping,omitempty"`
	unknownFields   protoimpl.UnknownFields
	sizeCache       protoimpl.SizeCache
}

func (x *KickRequest) Reset() {
	*x = KickRequest{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[2]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *KickRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*KickRequest) ProtoMessage() {}

func (x *KickRequest) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[2]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use KickRequest.ProtoReflect.Descriptor instead.
func (*KickRequest) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{2}
}

func (x *KickRequest) GetQueue() string {
	if x != nil {
		return x.Queue
	}
	return ""
}

func (x *KickRequest) GetMaxJobs() uint32 {
	if x != nil {
		return x.MaxJobs
	}
	return 0
}

func (x *KickRequest) GetFrom() KickFrom {
	if x != nil {
		return x.From
	}
	return KickFrom_KICK_FROM_UNSPECIFIED
}

func (x *KickRequest) GetRequestId() string {
	if x != nil {
		return x.RequestId
	}
	return ""
}

func (x *KickRequest) GetRequestIdLifetime() *durationpb.Duration {
	if x != nil {
		return x.RequestIdLifetime
	}
	return nil
}

func (x *KickRequest) GetIncludeSleeping() bool {
	if x != nil {
		return x.IncludeSleeping
	}
	return false
}

// From Kick.
type KickResponse struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// How many jobs became ready. 0: there was none to kick.
	KickedJobs uint64 `protobuf:"varint,1,opt,name=kicked_jobs,json=kickedJobs,proto3" json:"kicked_jobs,omitempty"`
	// True if this is the remembered answer to an earlier call with the same request_id.
	Replayed bool `protobuf:"varint,2,opt,name=replayed,proto3" json:"replayed,omitempty"`
	// Warnings about this call. Set by the server. Empty: none.
	Warnings []*CallWarning `protobuf:"bytes,3,rep,name=warnings,proto3" json:"warnings,omitempty"`
	// The workflows that it skipped because they sleep or wait for a timer. It stops at the 10000th,
	// so later jobs then remain delayed too.
	SkippedSleeping uint32 `protobuf:"varint,4,opt,name=skipped_sleeping,json=skippedSleeping,proto3" json:"skipped_sleeping,omitempty"`
	// The buried jobs that stay, because a waiting or running job has their dedup key (the guard
	// kick_doubles_job). It stops at the 1000th, so later jobs then remain buried too.
	SkippedDoubles uint32 `protobuf:"varint,5,opt,name=skipped_doubles,json=skippedDoubles,proto3" json:"skipped_doubles,omitempty"`
	unknownFields  protoimpl.UnknownFields
	sizeCache      protoimpl.SizeCache
}

func (x *KickResponse) Reset() {
	*x = KickResponse{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[3]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *KickResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*KickResponse) ProtoMessage() {}

func (x *KickResponse) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[3]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use KickResponse.ProtoReflect.Descriptor instead.
func (*KickResponse) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{3}
}

func (x *KickResponse) GetKickedJobs() uint64 {
	if x != nil {
		return x.KickedJobs
	}
	return 0
}

func (x *KickResponse) GetReplayed() bool {
	if x != nil {
		return x.Replayed
	}
	return false
}

func (x *KickResponse) GetWarnings() []*CallWarning {
	if x != nil {
		return x.Warnings
	}
	return nil
}

func (x *KickResponse) GetSkippedSleeping() uint32 {
	if x != nil {
		return x.SkippedSleeping
	}
	return 0
}

func (x *KickResponse) GetSkippedDoubles() uint32 {
	if x != nil {
		return x.SkippedDoubles
	}
	return 0
}

// For KickJobs.
type KickJobsRequest struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// Ids of jobs, of any queues. 1..1000. Required.
	JobIds []uint64 `protobuf:"varint,1,rep,packed,name=job_ids,json=jobIds,proto3" json:"job_ids,omitempty"`
	// See the top of this file. Set by the client. Empty: none.
	RequestId string `protobuf:"bytes,2,opt,name=request_id,json=requestId,proto3" json:"request_id,omitempty"`
	// How long `request_id` is remembered; see holdfast.proto. 1 s to 5 min; unset: 5 min.
	RequestIdLifetime *durationpb.Duration `protobuf:"bytes,3,opt,name=request_id_lifetime,json=requestIdLifetime,proto3" json:"request_id_lifetime,omitempty"`
	// Only with one job: failed steps or calls that run again, although the handler has acted on
	// their failure. "CALL/STEP" names a step of a failed child. "patched:NAME" forgets a patch. Any
	// other name that has never failed is rejected. 0..100.
	Steps         []string `protobuf:"bytes,4,rep,name=steps,proto3" json:"steps,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *KickJobsRequest) Reset() {
	*x = KickJobsRequest{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[4]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *KickJobsRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*KickJobsRequest) ProtoMessage() {}

func (x *KickJobsRequest) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[4]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use KickJobsRequest.ProtoReflect.Descriptor instead.
func (*KickJobsRequest) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{4}
}

func (x *KickJobsRequest) GetJobIds() []uint64 {
	if x != nil {
		return x.JobIds
	}
	return nil
}

func (x *KickJobsRequest) GetRequestId() string {
	if x != nil {
		return x.RequestId
	}
	return ""
}

func (x *KickJobsRequest) GetRequestIdLifetime() *durationpb.Duration {
	if x != nil {
		return x.RequestIdLifetime
	}
	return nil
}

func (x *KickJobsRequest) GetSteps() []string {
	if x != nil {
		return x.Steps
	}
	return nil
}

// From KickJobs.
type KickJobsResponse struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// One for each id, in the order of the request.
	Results []*JobResult `protobuf:"bytes,1,rep,name=results,proto3" json:"results,omitempty"`
	// True if this is the remembered answer to an earlier call with the same request_id.
	Replayed bool `protobuf:"varint,2,opt,name=replayed,proto3" json:"replayed,omitempty"`
	// Warnings about this call. Set by the server. Empty: none.
	Warnings      []*CallWarning `protobuf:"bytes,3,rep,name=warnings,proto3" json:"warnings,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *KickJobsResponse) Reset() {
	*x = KickJobsResponse{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[5]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *KickJobsResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*KickJobsResponse) ProtoMessage() {}

func (x *KickJobsResponse) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[5]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use KickJobsResponse.ProtoReflect.Descriptor instead.
func (*KickJobsResponse) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{5}
}

func (x *KickJobsResponse) GetResults() []*JobResult {
	if x != nil {
		return x.Results
	}
	return nil
}

func (x *KickJobsResponse) GetReplayed() bool {
	if x != nil {
		return x.Replayed
	}
	return false
}

func (x *KickJobsResponse) GetWarnings() []*CallWarning {
	if x != nil {
		return x.Warnings
	}
	return nil
}

// The result of a KickJobs or DeleteJobs for one job.
type JobResult struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// Why it was not done. Unset: it was done. See the methods for the reasons.
	Error *status.Status `protobuf:"bytes,1,opt,name=error,proto3" json:"error,omitempty"`
	// DeleteJobs: true if the job is cancelled, but stays until its lease ends (CANCEL_MODE_WAIT).
	LeaseContinues bool `protobuf:"varint,2,opt,name=lease_continues,json=leaseContinues,proto3" json:"lease_continues,omitempty"`
	// DeleteJobs with a key: the job that had the key. Otherwise 0, and also with JOB_NOT_FOUND.
	JobId         uint64 `protobuf:"varint,3,opt,name=job_id,json=jobId,proto3" json:"job_id,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *JobResult) Reset() {
	*x = JobResult{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[6]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *JobResult) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*JobResult) ProtoMessage() {}

func (x *JobResult) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[6]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use JobResult.ProtoReflect.Descriptor instead.
func (*JobResult) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{6}
}

func (x *JobResult) GetError() *status.Status {
	if x != nil {
		return x.Error
	}
	return nil
}

func (x *JobResult) GetLeaseContinues() bool {
	if x != nil {
		return x.LeaseContinues
	}
	return false
}

func (x *JobResult) GetJobId() uint64 {
	if x != nil {
		return x.JobId
	}
	return 0
}

// For Peek.
type PeekRequest struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// What to look at. Required.
	//
	// Types that are valid to be assigned to Target:
	//
	//	*PeekRequest_JobId
	//	*PeekRequest_Next
	//	*PeekRequest_Key
	Target isPeekRequest_Target `protobuf_oneof:"target"`
	// How much of the job to return. Default: FULL.
	View JobView `protobuf:"varint,3,opt,name=view,proto3,enum=holdfast.v1.JobView" json:"view,omitempty"`
	// True: the node answers from its own copy without asking the leader, so the answer may be out of
	// date. Default: false, and the answer includes everything acknowledged before the call.
	Stale bool `protobuf:"varint,4,opt,name=stale,proto3" json:"stale,omitempty"`
	// True: asks the nodes for JobHolder.worker, which takes up to a second if one is down.
	WithWorker bool `protobuf:"varint,5,opt,name=with_worker,json=withWorker,proto3" json:"with_worker,omitempty"`
	// Returns at most this many bytes of a body, and of a result. Default and 0: all of them.
	BodyBytesMax uint32 `protobuf:"varint,6,opt,name=body_bytes_max,json=bodyBytesMax,proto3" json:"body_bytes_max,omitempty"`
	// With job_id or key. True: finds the record of a finished job, too. Default: false.
	WithFinished bool `protobuf:"varint,7,opt,name=with_finished,json=withFinished,proto3" json:"with_finished,omitempty"`
	// True: asks the nodes for Job.log, which takes up to a second if one is down. Default: false.
	WithLog       bool `protobuf:"varint,9,opt,name=with_log,json=withLog,proto3" json:"with_log,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *PeekRequest) Reset() {
	*x = PeekRequest{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[7]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *PeekRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*PeekRequest) ProtoMessage() {}

func (x *PeekRequest) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[7]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use PeekRequest.ProtoReflect.Descriptor instead.
func (*PeekRequest) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{7}
}

func (x *PeekRequest) GetTarget() isPeekRequest_Target {
	if x != nil {
		return x.Target
	}
	return nil
}

func (x *PeekRequest) GetJobId() uint64 {
	if x != nil {
		if x, ok := x.Target.(*PeekRequest_JobId); ok {
			return x.JobId
		}
	}
	return 0
}

func (x *PeekRequest) GetNext() *NextJob {
	if x != nil {
		if x, ok := x.Target.(*PeekRequest_Next); ok {
			return x.Next
		}
	}
	return nil
}

func (x *PeekRequest) GetKey() *JobKey {
	if x != nil {
		if x, ok := x.Target.(*PeekRequest_Key); ok {
			return x.Key
		}
	}
	return nil
}

func (x *PeekRequest) GetView() JobView {
	if x != nil {
		return x.View
	}
	return JobView_JOB_VIEW_UNSPECIFIED
}

func (x *PeekRequest) GetStale() bool {
	if x != nil {
		return x.Stale
	}
	return false
}

func (x *PeekRequest) GetWithWorker() bool {
	if x != nil {
		return x.WithWorker
	}
	return false
}

func (x *PeekRequest) GetBodyBytesMax() uint32 {
	if x != nil {
		return x.BodyBytesMax
	}
	return 0
}

func (x *PeekRequest) GetWithFinished() bool {
	if x != nil {
		return x.WithFinished
	}
	return false
}

func (x *PeekRequest) GetWithLog() bool {
	if x != nil {
		return x.WithLog
	}
	return false
}

type isPeekRequest_Target interface {
	isPeekRequest_Target()
}

type PeekRequest_JobId struct {
	// The job with this id. > 0.
	JobId uint64 `protobuf:"varint,1,opt,name=job_id,json=jobId,proto3,oneof"`
}

type PeekRequest_Next struct {
	// The first job of a state.
	Next *NextJob `protobuf:"bytes,2,opt,name=next,proto3,oneof"`
}

type PeekRequest_Key struct {
	// The job that has this dedup key.
	Key *JobKey `protobuf:"bytes,8,opt,name=key,proto3,oneof"`
}

func (*PeekRequest_JobId) isPeekRequest_Target() {}

func (*PeekRequest_Next) isPeekRequest_Target() {}

func (*PeekRequest_Key) isPeekRequest_Target() {}

// Names the first job of one state in one queue, in the order of ListJobs. If the queue has groups,
// the first READY job is the one whose turn it is, unless all groups wait.
type NextJob struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// The queue's name. Required.
	Queue string `protobuf:"bytes,1,opt,name=queue,proto3" json:"queue,omitempty"`
	// The state. Required.
	State         JobState `protobuf:"varint,2,opt,name=state,proto3,enum=holdfast.v1.JobState" json:"state,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *NextJob) Reset() {
	*x = NextJob{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[8]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *NextJob) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*NextJob) ProtoMessage() {}

func (x *NextJob) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[8]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use NextJob.ProtoReflect.Descriptor instead.
func (*NextJob) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{8}
}

func (x *NextJob) GetQueue() string {
	if x != nil {
		return x.Queue
	}
	return ""
}

func (x *NextJob) GetState() JobState {
	if x != nil {
		return x.State
	}
	return JobState_JOB_STATE_UNSPECIFIED
}

// From Peek.
type PeekResponse struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// The job. Always set.
	Job           *Job `protobuf:"bytes,1,opt,name=job,proto3" json:"job,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *PeekResponse) Reset() {
	*x = PeekResponse{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[9]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *PeekResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*PeekResponse) ProtoMessage() {}

func (x *PeekResponse) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[9]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use PeekResponse.ProtoReflect.Descriptor instead.
func (*PeekResponse) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{9}
}

func (x *PeekResponse) GetJob() *Job {
	if x != nil {
		return x.Job
	}
	return nil
}

// For ListJobs.
type ListJobsRequest struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// The queue's name. Required.
	Queue string `protobuf:"bytes,1,opt,name=queue,proto3" json:"queue,omitempty"`
	// The state. Required.
	State JobState `protobuf:"varint,2,opt,name=state,proto3,enum=holdfast.v1.JobState" json:"state,omitempty"`
	// The maximum number of jobs to return. 0..1000. Default and 0: 100. The answer can have fewer
	// even if there are more: only an empty next_page_token means the end.
	PageSize uint32 `protobuf:"varint,3,opt,name=page_size,json=pageSize,proto3" json:"page_size,omitempty"`
	// The previous answer's next_page_token, to get the next page. Only page_size and view may differ
	// from the previous request. Empty: the first page.
	PageToken string `protobuf:"bytes,4,opt,name=page_token,json=pageToken,proto3" json:"page_token,omitempty"`
	// How much of the jobs to return. Default: BASIC.
	View JobView `protobuf:"varint,5,opt,name=view,proto3,enum=holdfast.v1.JobView" json:"view,omitempty"`
	// True: the node answers from its own copy without asking the leader, so the answer may be out of
	// date. Default: false, and the answer includes everything acknowledged before the call.
	Stale bool `protobuf:"varint,6,opt,name=stale,proto3" json:"stale,omitempty"`
	// True: reverses the state's order, so the job buried last comes first. Default: false.
	NewestFirst bool `protobuf:"varint,7,opt,name=newest_first,json=newestFirst,proto3" json:"newest_first,omitempty"`
	// Returns only matching jobs, so a page may be empty and have a next_page_token. Unset: all jobs.
	Filter *JobFilter `protobuf:"bytes,8,opt,name=filter,proto3" json:"filter,omitempty"`
	// With a filter: the maximum number of jobs to examine for this page. 0..100000. Default and 0:
	// 10000. A page also ends after reading 64 MiB.
	ScanLimit uint32 `protobuf:"varint,9,opt,name=scan_limit,json=scanLimit,proto3" json:"scan_limit,omitempty"`
	// True: asks the nodes for JobHolder.worker, which takes up to a second if one is down.
	WithWorker bool `protobuf:"varint,10,opt,name=with_worker,json=withWorker,proto3" json:"with_worker,omitempty"`
	// Returns at most this many bytes of a body, and of a result. Default and 0: all of them.
	BodyBytesMax  uint32 `protobuf:"varint,11,opt,name=body_bytes_max,json=bodyBytesMax,proto3" json:"body_bytes_max,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ListJobsRequest) Reset() {
	*x = ListJobsRequest{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[10]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ListJobsRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ListJobsRequest) ProtoMessage() {}

func (x *ListJobsRequest) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[10]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ListJobsRequest.ProtoReflect.Descriptor instead.
func (*ListJobsRequest) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{10}
}

func (x *ListJobsRequest) GetQueue() string {
	if x != nil {
		return x.Queue
	}
	return ""
}

func (x *ListJobsRequest) GetState() JobState {
	if x != nil {
		return x.State
	}
	return JobState_JOB_STATE_UNSPECIFIED
}

func (x *ListJobsRequest) GetPageSize() uint32 {
	if x != nil {
		return x.PageSize
	}
	return 0
}

func (x *ListJobsRequest) GetPageToken() string {
	if x != nil {
		return x.PageToken
	}
	return ""
}

func (x *ListJobsRequest) GetView() JobView {
	if x != nil {
		return x.View
	}
	return JobView_JOB_VIEW_UNSPECIFIED
}

func (x *ListJobsRequest) GetStale() bool {
	if x != nil {
		return x.Stale
	}
	return false
}

func (x *ListJobsRequest) GetNewestFirst() bool {
	if x != nil {
		return x.NewestFirst
	}
	return false
}

func (x *ListJobsRequest) GetFilter() *JobFilter {
	if x != nil {
		return x.Filter
	}
	return nil
}

func (x *ListJobsRequest) GetScanLimit() uint32 {
	if x != nil {
		return x.ScanLimit
	}
	return 0
}

func (x *ListJobsRequest) GetWithWorker() bool {
	if x != nil {
		return x.WithWorker
	}
	return false
}

func (x *ListJobsRequest) GetBodyBytesMax() uint32 {
	if x != nil {
		return x.BodyBytesMax
	}
	return 0
}

// From ListJobs.
type ListJobsResponse struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// The jobs, in the state's order.
	Jobs []*Job `protobuf:"bytes,1,rep,name=jobs,proto3" json:"jobs,omitempty"`
	// For the next page. Empty: there is none. Opaque, and valid as long as the queue exists.
	NextPageToken string `protobuf:"bytes,2,opt,name=next_page_token,json=nextPageToken,proto3" json:"next_page_token,omitempty"`
	// How many jobs were examined for this page.
	ScannedJobs uint32 `protobuf:"varint,3,opt,name=scanned_jobs,json=scannedJobs,proto3" json:"scanned_jobs,omitempty"`
	// Marks the moment of this list, for JobFilter.bound. If the request had a bound, it is that one.
	Bound         string `protobuf:"bytes,4,opt,name=bound,proto3" json:"bound,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ListJobsResponse) Reset() {
	*x = ListJobsResponse{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[11]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ListJobsResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ListJobsResponse) ProtoMessage() {}

func (x *ListJobsResponse) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[11]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ListJobsResponse.ProtoReflect.Descriptor instead.
func (*ListJobsResponse) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{11}
}

func (x *ListJobsResponse) GetJobs() []*Job {
	if x != nil {
		return x.Jobs
	}
	return nil
}

func (x *ListJobsResponse) GetNextPageToken() string {
	if x != nil {
		return x.NextPageToken
	}
	return ""
}

func (x *ListJobsResponse) GetScannedJobs() uint32 {
	if x != nil {
		return x.ScannedJobs
	}
	return 0
}

func (x *ListJobsResponse) GetBound() string {
	if x != nil {
		return x.Bound
	}
	return ""
}

// For DeleteJobs.
type DeleteJobsRequest struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// Ids of jobs, of any queues. 1..1000. Required, unless `key` is set.
	JobIds []uint64 `protobuf:"varint,1,rep,packed,name=job_ids,json=jobIds,proto3" json:"job_ids,omitempty"`
	// What to do with a job that a worker has. False: leave it (JOB_RESERVED). True: delete it. Its
	// lease becomes invalid, and a worker on a Work stream gets a notice.
	CancelReserved bool `protobuf:"varint,2,opt,name=cancel_reserved,json=cancelReserved,proto3" json:"cancel_reserved,omitempty"`
	// See the top of this file. Set by the client. Empty: none.
	RequestId string `protobuf:"bytes,3,opt,name=request_id,json=requestId,proto3" json:"request_id,omitempty"`
	// How long `request_id` is remembered; see holdfast.proto. 1 s to 5 min; unset: 5 min.
	RequestIdLifetime *durationpb.Duration `protobuf:"bytes,4,opt,name=request_id_lifetime,json=requestIdLifetime,proto3" json:"request_id_lifetime,omitempty"`
	// As JobSpec.keep_finished, for the jobs that this call deletes. Unset or 0: as each job and its
	// queue say.
	KeepFinished *durationpb.Duration `protobuf:"bytes,5,opt,name=keep_finished,json=keepFinished,proto3" json:"keep_finished,omitempty"`
	// Deletes the job that has this dedup key, in place of job_ids. The response has one result. The
	// permission to enqueue to the queue is enough for this. A repeat with the same request_id gets
	// the first result, and never deletes a later job with the key. The call fails with OVERLOADED if
	// enqueues keep replacing the job before it can be deleted. Unset: job_ids names the jobs.
	// Without `manage`, deleting a child also needs `enqueue` for its root's queue, or `work` or
	// `manage` for an ancestor's queue.
	Key           *JobKey `protobuf:"bytes,6,opt,name=key,proto3" json:"key,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *DeleteJobsRequest) Reset() {
	*x = DeleteJobsRequest{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[12]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *DeleteJobsRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*DeleteJobsRequest) ProtoMessage() {}

func (x *DeleteJobsRequest) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[12]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use DeleteJobsRequest.ProtoReflect.Descriptor instead.
func (*DeleteJobsRequest) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{12}
}

func (x *DeleteJobsRequest) GetJobIds() []uint64 {
	if x != nil {
		return x.JobIds
	}
	return nil
}

func (x *DeleteJobsRequest) GetCancelReserved() bool {
	if x != nil {
		return x.CancelReserved
	}
	return false
}

func (x *DeleteJobsRequest) GetRequestId() string {
	if x != nil {
		return x.RequestId
	}
	return ""
}

func (x *DeleteJobsRequest) GetRequestIdLifetime() *durationpb.Duration {
	if x != nil {
		return x.RequestIdLifetime
	}
	return nil
}

func (x *DeleteJobsRequest) GetKeepFinished() *durationpb.Duration {
	if x != nil {
		return x.KeepFinished
	}
	return nil
}

func (x *DeleteJobsRequest) GetKey() *JobKey {
	if x != nil {
		return x.Key
	}
	return nil
}

// From DeleteJobs.
type DeleteJobsResponse struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// One for each id, in the order of the request.
	Results []*JobResult `protobuf:"bytes,1,rep,name=results,proto3" json:"results,omitempty"`
	// True if this is the remembered answer to an earlier call with the same request_id.
	Replayed bool `protobuf:"varint,2,opt,name=replayed,proto3" json:"replayed,omitempty"`
	// Warnings about this call. Set by the server. Empty: none.
	Warnings      []*CallWarning `protobuf:"bytes,3,rep,name=warnings,proto3" json:"warnings,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *DeleteJobsResponse) Reset() {
	*x = DeleteJobsResponse{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[13]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *DeleteJobsResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*DeleteJobsResponse) ProtoMessage() {}

func (x *DeleteJobsResponse) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[13]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use DeleteJobsResponse.ProtoReflect.Descriptor instead.
func (*DeleteJobsResponse) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{13}
}

func (x *DeleteJobsResponse) GetResults() []*JobResult {
	if x != nil {
		return x.Results
	}
	return nil
}

func (x *DeleteJobsResponse) GetReplayed() bool {
	if x != nil {
		return x.Replayed
	}
	return false
}

func (x *DeleteJobsResponse) GetWarnings() []*CallWarning {
	if x != nil {
		return x.Warnings
	}
	return nil
}

// For PurgeQueue. The queue still remembers the purged jobs' dedup_keys, see JobSpec.dedup_key.
type PurgeQueueRequest struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// The queue's name. Required.
	Queue string `protobuf:"bytes,1,opt,name=queue,proto3" json:"queue,omitempty"`
	// The states whose jobs to delete. Purged jobs leave no records. FINISHED removes the queue's
	// records. Empty: the other four. Duplicates are ignored.
	States []JobState `protobuf:"varint,2,rep,packed,name=states,proto3,enum=holdfast.v1.JobState" json:"states,omitempty"`
	// See the top of this file. Set by the client. Empty: none.
	RequestId string `protobuf:"bytes,3,opt,name=request_id,json=requestId,proto3" json:"request_id,omitempty"`
	// How long `request_id` is remembered; see holdfast.proto. 1 s to 5 min; unset: 5 min.
	RequestIdLifetime *durationpb.Duration `protobuf:"bytes,4,opt,name=request_id_lifetime,json=requestIdLifetime,proto3" json:"request_id_lifetime,omitempty"`
	// True: also ends all of the queue's dedup windows, in any state.
	ForgetDedupKeys bool `protobuf:"varint,5,opt,name=forget_dedup_keys,json=forgetDedupKeys,proto3" json:"forget_dedup_keys,omitempty"`
	unknownFields   protoimpl.UnknownFields
	sizeCache       protoimpl.SizeCache
}

func (x *PurgeQueueRequest) Reset() {
	*x = PurgeQueueRequest{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[14]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *PurgeQueueRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*PurgeQueueRequest) ProtoMessage() {}

func (x *PurgeQueueRequest) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[14]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use PurgeQueueRequest.ProtoReflect.Descriptor instead.
func (*PurgeQueueRequest) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{14}
}

func (x *PurgeQueueRequest) GetQueue() string {
	if x != nil {
		return x.Queue
	}
	return ""
}

func (x *PurgeQueueRequest) GetStates() []JobState {
	if x != nil {
		return x.States
	}
	return nil
}

func (x *PurgeQueueRequest) GetRequestId() string {
	if x != nil {
		return x.RequestId
	}
	return ""
}

func (x *PurgeQueueRequest) GetRequestIdLifetime() *durationpb.Duration {
	if x != nil {
		return x.RequestIdLifetime
	}
	return nil
}

func (x *PurgeQueueRequest) GetForgetDedupKeys() bool {
	if x != nil {
		return x.ForgetDedupKeys
	}
	return false
}

// From PurgeQueue.
type PurgeQueueResponse struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// How many jobs were deleted.
	DeletedJobs uint64 `protobuf:"varint,1,opt,name=deleted_jobs,json=deletedJobs,proto3" json:"deleted_jobs,omitempty"`
	// True if this is the remembered answer to an earlier call with the same request_id.
	Replayed      bool `protobuf:"varint,2,opt,name=replayed,proto3" json:"replayed,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *PurgeQueueResponse) Reset() {
	*x = PurgeQueueResponse{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[15]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *PurgeQueueResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*PurgeQueueResponse) ProtoMessage() {}

func (x *PurgeQueueResponse) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[15]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use PurgeQueueResponse.ProtoReflect.Descriptor instead.
func (*PurgeQueueResponse) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{15}
}

func (x *PurgeQueueResponse) GetDeletedJobs() uint64 {
	if x != nil {
		return x.DeletedJobs
	}
	return 0
}

func (x *PurgeQueueResponse) GetReplayed() bool {
	if x != nil {
		return x.Replayed
	}
	return false
}

// For PauseQueue.
type PauseQueueRequest struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// The queue's name. Required.
	Queue string `protobuf:"bytes,1,opt,name=queue,proto3" json:"queue,omitempty"`
	// How long to pause. 1 us..3650 days. Unset: until ResumeQueue. 0 is refused: use ResumeQueue.
	Duration *durationpb.Duration `protobuf:"bytes,2,opt,name=duration,proto3" json:"duration,omitempty"`
	// True: a missing queue is created, paused. False: the call fails with QUEUE_NOT_FOUND.
	AllowMissing bool `protobuf:"varint,3,opt,name=allow_missing,json=allowMissing,proto3" json:"allow_missing,omitempty"`
	// Why the queue is paused, for people. 0..255 bytes.
	Reason        string `protobuf:"bytes,4,opt,name=reason,proto3" json:"reason,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *PauseQueueRequest) Reset() {
	*x = PauseQueueRequest{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[16]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *PauseQueueRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*PauseQueueRequest) ProtoMessage() {}

func (x *PauseQueueRequest) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[16]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use PauseQueueRequest.ProtoReflect.Descriptor instead.
func (*PauseQueueRequest) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{16}
}

func (x *PauseQueueRequest) GetQueue() string {
	if x != nil {
		return x.Queue
	}
	return ""
}

func (x *PauseQueueRequest) GetDuration() *durationpb.Duration {
	if x != nil {
		return x.Duration
	}
	return nil
}

func (x *PauseQueueRequest) GetAllowMissing() bool {
	if x != nil {
		return x.AllowMissing
	}
	return false
}

func (x *PauseQueueRequest) GetReason() string {
	if x != nil {
		return x.Reason
	}
	return ""
}

// From PauseQueue.
type PauseQueueResponse struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *PauseQueueResponse) Reset() {
	*x = PauseQueueResponse{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[17]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *PauseQueueResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*PauseQueueResponse) ProtoMessage() {}

func (x *PauseQueueResponse) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[17]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use PauseQueueResponse.ProtoReflect.Descriptor instead.
func (*PauseQueueResponse) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{17}
}

// For ResumeQueue.
type ResumeQueueRequest struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// The queue's name. Required.
	Queue string `protobuf:"bytes,1,opt,name=queue,proto3" json:"queue,omitempty"`
	// True: ends only the holds of the queue and its groups, and leaves a pause. Default: false.
	// Requires feature level 10.
	OnlyHolds     bool `protobuf:"varint,2,opt,name=only_holds,json=onlyHolds,proto3" json:"only_holds,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ResumeQueueRequest) Reset() {
	*x = ResumeQueueRequest{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[18]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ResumeQueueRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ResumeQueueRequest) ProtoMessage() {}

func (x *ResumeQueueRequest) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[18]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ResumeQueueRequest.ProtoReflect.Descriptor instead.
func (*ResumeQueueRequest) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{18}
}

func (x *ResumeQueueRequest) GetQueue() string {
	if x != nil {
		return x.Queue
	}
	return ""
}

func (x *ResumeQueueRequest) GetOnlyHolds() bool {
	if x != nil {
		return x.OnlyHolds
	}
	return false
}

// From ResumeQueue.
type ResumeQueueResponse struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// Warnings about this call. Set by the server. Empty: none.
	Warnings      []*CallWarning `protobuf:"bytes,1,rep,name=warnings,proto3" json:"warnings,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ResumeQueueResponse) Reset() {
	*x = ResumeQueueResponse{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[19]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ResumeQueueResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ResumeQueueResponse) ProtoMessage() {}

func (x *ResumeQueueResponse) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[19]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ResumeQueueResponse.ProtoReflect.Descriptor instead.
func (*ResumeQueueResponse) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{19}
}

func (x *ResumeQueueResponse) GetWarnings() []*CallWarning {
	if x != nil {
		return x.Warnings
	}
	return nil
}

// For GetQueue.
type GetQueueRequest struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// The queue's name. Required.
	Name string `protobuf:"bytes,1,opt,name=name,proto3" json:"name,omitempty"`
	// True: the node answers from its own copy without asking the leader, so the answer may be out of
	// date. Default: false, and the answer includes everything acknowledged before the call.
	Stale         bool `protobuf:"varint,2,opt,name=stale,proto3" json:"stale,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *GetQueueRequest) Reset() {
	*x = GetQueueRequest{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[20]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *GetQueueRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*GetQueueRequest) ProtoMessage() {}

func (x *GetQueueRequest) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[20]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use GetQueueRequest.ProtoReflect.Descriptor instead.
func (*GetQueueRequest) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{20}
}

func (x *GetQueueRequest) GetName() string {
	if x != nil {
		return x.Name
	}
	return ""
}

func (x *GetQueueRequest) GetStale() bool {
	if x != nil {
		return x.Stale
	}
	return false
}

// For UpdateQueue.
type UpdateQueueRequest struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// The name, and the new values of the options. Fields that the server sets are ignored. Required.
	Queue *Queue `protobuf:"bytes,1,opt,name=queue,proto3" json:"queue,omitempty"`
	// The options to set, by the paths given at the fields of Queue. An option that is named but
	// unset in `queue` gets its default. Unset or empty: every option that is set and not 0 in
	// `queue`. "*": all options. Unknown paths, and those of fields that the server sets, are
	// refused.
	UpdateMask *fieldmaskpb.FieldMask `protobuf:"bytes,2,opt,name=update_mask,json=updateMask,proto3" json:"update_mask,omitempty"`
	// Fails with QUEUE_CHANGED unless the queue exists and has this Queue.revision. A repeat of an
	// update that succeeded fails, too. 0: no condition.
	ExpectedRevision uint64 `protobuf:"varint,3,opt,name=expected_revision,json=expectedRevision,proto3" json:"expected_revision,omitempty"`
	// True: the queue's ttl after this call also applies to the jobs that it already has, counted
	// from their enqueue, unless they have their own. A shorter ttl can expire them at once. Default:
	// false, so only a longer ttl applies to them, from feature level 10.
	RetroactiveTtl bool `protobuf:"varint,4,opt,name=retroactive_ttl,json=retroactiveTtl,proto3" json:"retroactive_ttl,omitempty"`
	unknownFields  protoimpl.UnknownFields
	sizeCache      protoimpl.SizeCache
}

func (x *UpdateQueueRequest) Reset() {
	*x = UpdateQueueRequest{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[21]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *UpdateQueueRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*UpdateQueueRequest) ProtoMessage() {}

func (x *UpdateQueueRequest) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[21]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use UpdateQueueRequest.ProtoReflect.Descriptor instead.
func (*UpdateQueueRequest) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{21}
}

func (x *UpdateQueueRequest) GetQueue() *Queue {
	if x != nil {
		return x.Queue
	}
	return nil
}

func (x *UpdateQueueRequest) GetUpdateMask() *fieldmaskpb.FieldMask {
	if x != nil {
		return x.UpdateMask
	}
	return nil
}

func (x *UpdateQueueRequest) GetExpectedRevision() uint64 {
	if x != nil {
		return x.ExpectedRevision
	}
	return 0
}

func (x *UpdateQueueRequest) GetRetroactiveTtl() bool {
	if x != nil {
		return x.RetroactiveTtl
	}
	return false
}

// For GetQueueDefaults.
type GetQueueDefaultsRequest struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// Whether the answer may be old: from this node's own copy, without asking the leader. Default:
	// false: what was acknowledged before the call is in the answer.
	Stale         bool `protobuf:"varint,1,opt,name=stale,proto3" json:"stale,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *GetQueueDefaultsRequest) Reset() {
	*x = GetQueueDefaultsRequest{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[22]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *GetQueueDefaultsRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*GetQueueDefaultsRequest) ProtoMessage() {}

func (x *GetQueueDefaultsRequest) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[22]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use GetQueueDefaultsRequest.ProtoReflect.Descriptor instead.
func (*GetQueueDefaultsRequest) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{22}
}

func (x *GetQueueDefaultsRequest) GetStale() bool {
	if x != nil {
		return x.Stale
	}
	return false
}

// For UpdateQueueDefaults.
type UpdateQueueDefaultsRequest struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// The new policy, as a whole, except that an unset backoff stays. Unset: unchanged.
	RetryPolicy   *RetryPolicy `protobuf:"bytes,1,opt,name=retry_policy,json=retryPolicy,proto3" json:"retry_policy,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *UpdateQueueDefaultsRequest) Reset() {
	*x = UpdateQueueDefaultsRequest{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[23]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *UpdateQueueDefaultsRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*UpdateQueueDefaultsRequest) ProtoMessage() {}

func (x *UpdateQueueDefaultsRequest) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[23]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use UpdateQueueDefaultsRequest.ProtoReflect.Descriptor instead.
func (*UpdateQueueDefaultsRequest) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{23}
}

func (x *UpdateQueueDefaultsRequest) GetRetryPolicy() *RetryPolicy {
	if x != nil {
		return x.RetryPolicy
	}
	return nil
}

// For ListQueues.
type ListQueuesRequest struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// The maximum number of queues to return. 0..1000. Default and 0: 100. The answer can have fewer
	// even if there are more: only an empty next_page_token means the end.
	PageSize uint32 `protobuf:"varint,1,opt,name=page_size,json=pageSize,proto3" json:"page_size,omitempty"`
	// The previous answer's next_page_token, with the same `prefix`. Empty: the first page.
	PageToken string `protobuf:"bytes,2,opt,name=page_token,json=pageToken,proto3" json:"page_token,omitempty"`
	// Only queues whose names start with this. 0..200 bytes. Empty: all.
	Prefix string `protobuf:"bytes,3,opt,name=prefix,proto3" json:"prefix,omitempty"`
	// True: the node answers from its own copy without asking the leader, so the answer may be out of
	// date. Default: false, and the answer includes everything acknowledged before the call.
	Stale bool `protobuf:"varint,4,opt,name=stale,proto3" json:"stale,omitempty"`
	// The order; with page_size N, the first page is the top N. With an order or a search, the node
	// selects queues from its latest sample and answers as with `stale`, so new queues appear late
	// and pages may overlap. Default: by name, without a sample.
	Order QueueOrder `protobuf:"varint,5,opt,name=order,proto3,enum=holdfast.v1.QueueOrder" json:"order,omitempty"`
	// Only queues whose names contain this, ignoring case. 0..200 bytes. Empty: all.
	Search string `protobuf:"bytes,6,opt,name=search,proto3" json:"search,omitempty"`
	// True: leaves out the queues of shards that are unavailable. Default: false, and the call fails.
	AllowPartial  bool `protobuf:"varint,7,opt,name=allow_partial,json=allowPartial,proto3" json:"allow_partial,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ListQueuesRequest) Reset() {
	*x = ListQueuesRequest{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[24]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ListQueuesRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ListQueuesRequest) ProtoMessage() {}

func (x *ListQueuesRequest) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[24]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ListQueuesRequest.ProtoReflect.Descriptor instead.
func (*ListQueuesRequest) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{24}
}

func (x *ListQueuesRequest) GetPageSize() uint32 {
	if x != nil {
		return x.PageSize
	}
	return 0
}

func (x *ListQueuesRequest) GetPageToken() string {
	if x != nil {
		return x.PageToken
	}
	return ""
}

func (x *ListQueuesRequest) GetPrefix() string {
	if x != nil {
		return x.Prefix
	}
	return ""
}

func (x *ListQueuesRequest) GetStale() bool {
	if x != nil {
		return x.Stale
	}
	return false
}

func (x *ListQueuesRequest) GetOrder() QueueOrder {
	if x != nil {
		return x.Order
	}
	return QueueOrder_QUEUE_ORDER_UNSPECIFIED
}

func (x *ListQueuesRequest) GetSearch() string {
	if x != nil {
		return x.Search
	}
	return ""
}

func (x *ListQueuesRequest) GetAllowPartial() bool {
	if x != nil {
		return x.AllowPartial
	}
	return false
}

// From ListQueues.
type ListQueuesResponse struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// The queues, by name in byte order unless the request has an order.
	Queues []*Queue `protobuf:"bytes,1,rep,name=queues,proto3" json:"queues,omitempty"`
	// For the next page. Empty: there is none. Opaque. It never expires.
	NextPageToken string `protobuf:"bytes,2,opt,name=next_page_token,json=nextPageToken,proto3" json:"next_page_token,omitempty"`
	// With an order or a search: how many queues match, on all pages together. Otherwise 0.
	MatchingQueues uint64 `protobuf:"varint,3,opt,name=matching_queues,json=matchingQueues,proto3" json:"matching_queues,omitempty"`
	// With allow_partial: the shards whose queues are missing here, ascending. With an order or a
	// search, these are the shards of which no replica answers. The list then has those of their
	// queues that the node saw earlier, with only their name, shard, last counts and activity.
	MissingShards []uint32 `protobuf:"varint,4,rep,packed,name=missing_shards,json=missingShards,proto3" json:"missing_shards,omitempty"`
	// With an order or a search: the shards for which the node knows no leader, ascending. Their
	// queues do not serve, and their counts come from a replica that may be behind.
	StoppedShards []uint32 `protobuf:"varint,5,rep,packed,name=stopped_shards,json=stoppedShards,proto3" json:"stopped_shards,omitempty"`
	// How many of the matching_queues are in stopped_shards.
	StoppedQueues uint64 `protobuf:"varint,6,opt,name=stopped_queues,json=stoppedQueues,proto3" json:"stopped_queues,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ListQueuesResponse) Reset() {
	*x = ListQueuesResponse{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[25]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ListQueuesResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ListQueuesResponse) ProtoMessage() {}

func (x *ListQueuesResponse) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[25]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ListQueuesResponse.ProtoReflect.Descriptor instead.
func (*ListQueuesResponse) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{25}
}

func (x *ListQueuesResponse) GetQueues() []*Queue {
	if x != nil {
		return x.Queues
	}
	return nil
}

func (x *ListQueuesResponse) GetNextPageToken() string {
	if x != nil {
		return x.NextPageToken
	}
	return ""
}

func (x *ListQueuesResponse) GetMatchingQueues() uint64 {
	if x != nil {
		return x.MatchingQueues
	}
	return 0
}

func (x *ListQueuesResponse) GetMissingShards() []uint32 {
	if x != nil {
		return x.MissingShards
	}
	return nil
}

func (x *ListQueuesResponse) GetStoppedShards() []uint32 {
	if x != nil {
		return x.StoppedShards
	}
	return nil
}

func (x *ListQueuesResponse) GetStoppedQueues() uint64 {
	if x != nil {
		return x.StoppedQueues
	}
	return 0
}

// For DeleteQueue.
type DeleteQueueRequest struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// The queue's name. Required.
	Name string `protobuf:"bytes,1,opt,name=name,proto3" json:"name,omitempty"`
	// See the top of this file. Set by the client. Empty: none.
	RequestId string `protobuf:"bytes,2,opt,name=request_id,json=requestId,proto3" json:"request_id,omitempty"`
	// How long `request_id` is remembered; see holdfast.proto. 1 s to 5 min; unset: 5 min.
	RequestIdLifetime *durationpb.Duration `protobuf:"bytes,3,opt,name=request_id_lifetime,json=requestIdLifetime,proto3" json:"request_id_lifetime,omitempty"`
	unknownFields     protoimpl.UnknownFields
	sizeCache         protoimpl.SizeCache
}

func (x *DeleteQueueRequest) Reset() {
	*x = DeleteQueueRequest{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[26]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *DeleteQueueRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*DeleteQueueRequest) ProtoMessage() {}

func (x *DeleteQueueRequest) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[26]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use DeleteQueueRequest.ProtoReflect.Descriptor instead.
func (*DeleteQueueRequest) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{26}
}

func (x *DeleteQueueRequest) GetName() string {
	if x != nil {
		return x.Name
	}
	return ""
}

func (x *DeleteQueueRequest) GetRequestId() string {
	if x != nil {
		return x.RequestId
	}
	return ""
}

func (x *DeleteQueueRequest) GetRequestIdLifetime() *durationpb.Duration {
	if x != nil {
		return x.RequestIdLifetime
	}
	return nil
}

// From DeleteQueue.
type DeleteQueueResponse struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// How many jobs were deleted with it.
	DeletedJobs uint64 `protobuf:"varint,1,opt,name=deleted_jobs,json=deletedJobs,proto3" json:"deleted_jobs,omitempty"`
	// True if this is the remembered answer to an earlier call with the same request_id.
	Replayed bool `protobuf:"varint,2,opt,name=replayed,proto3" json:"replayed,omitempty"`
	// Warnings about this call. Set by the server. Empty: none.
	Warnings      []*CallWarning `protobuf:"bytes,3,rep,name=warnings,proto3" json:"warnings,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *DeleteQueueResponse) Reset() {
	*x = DeleteQueueResponse{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[27]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *DeleteQueueResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*DeleteQueueResponse) ProtoMessage() {}

func (x *DeleteQueueResponse) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[27]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use DeleteQueueResponse.ProtoReflect.Descriptor instead.
func (*DeleteQueueResponse) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{27}
}

func (x *DeleteQueueResponse) GetDeletedJobs() uint64 {
	if x != nil {
		return x.DeletedJobs
	}
	return 0
}

func (x *DeleteQueueResponse) GetReplayed() bool {
	if x != nil {
		return x.Replayed
	}
	return false
}

func (x *DeleteQueueResponse) GetWarnings() []*CallWarning {
	if x != nil {
		return x.Warnings
	}
	return nil
}

// For GetBatch.
type GetBatchRequest struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// The queue's name. Required.
	Queue string `protobuf:"bytes,1,opt,name=queue,proto3" json:"queue,omitempty"`
	// The batch's name. Required.
	Name string `protobuf:"bytes,2,opt,name=name,proto3" json:"name,omitempty"`
	// True: the node answers from its own copy without asking the leader, so the answer may be out of
	// date. Default: false, and the answer includes everything acknowledged before the call.
	Stale         bool `protobuf:"varint,3,opt,name=stale,proto3" json:"stale,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *GetBatchRequest) Reset() {
	*x = GetBatchRequest{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[28]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *GetBatchRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*GetBatchRequest) ProtoMessage() {}

func (x *GetBatchRequest) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[28]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use GetBatchRequest.ProtoReflect.Descriptor instead.
func (*GetBatchRequest) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{28}
}

func (x *GetBatchRequest) GetQueue() string {
	if x != nil {
		return x.Queue
	}
	return ""
}

func (x *GetBatchRequest) GetName() string {
	if x != nil {
		return x.Name
	}
	return ""
}

func (x *GetBatchRequest) GetStale() bool {
	if x != nil {
		return x.Stale
	}
	return false
}

// For ListBatches.
type ListBatchesRequest struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// Only this queue's batches. Empty: those of all queues.
	Queue string `protobuf:"bytes,1,opt,name=queue,proto3" json:"queue,omitempty"`
	// True: leaves out the batches that have ended. Default: false.
	OnlyRunning bool `protobuf:"varint,2,opt,name=only_running,json=onlyRunning,proto3" json:"only_running,omitempty"`
	// The maximum number of batches to return. 0..1000. Default and 0: 100. The answer can have fewer
	// even if there are more: only an empty next_page_token means the end.
	PageSize uint32 `protobuf:"varint,3,opt,name=page_size,json=pageSize,proto3" json:"page_size,omitempty"`
	// The previous answer's next_page_token, to get the next page. Only page_size may differ from the
	// previous request. Empty: the first page.
	PageToken string `protobuf:"bytes,4,opt,name=page_token,json=pageToken,proto3" json:"page_token,omitempty"`
	// True: the node answers from its own copy without asking the leader, so the answer may be out of
	// date. Default: false, and the answer includes everything acknowledged before the call.
	Stale bool `protobuf:"varint,5,opt,name=stale,proto3" json:"stale,omitempty"`
	// True: leaves out the batches of unavailable shards. Default: false, and the call then fails.
	AllowPartial  bool `protobuf:"varint,6,opt,name=allow_partial,json=allowPartial,proto3" json:"allow_partial,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ListBatchesRequest) Reset() {
	*x = ListBatchesRequest{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[29]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ListBatchesRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ListBatchesRequest) ProtoMessage() {}

func (x *ListBatchesRequest) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[29]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ListBatchesRequest.ProtoReflect.Descriptor instead.
func (*ListBatchesRequest) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{29}
}

func (x *ListBatchesRequest) GetQueue() string {
	if x != nil {
		return x.Queue
	}
	return ""
}

func (x *ListBatchesRequest) GetOnlyRunning() bool {
	if x != nil {
		return x.OnlyRunning
	}
	return false
}

func (x *ListBatchesRequest) GetPageSize() uint32 {
	if x != nil {
		return x.PageSize
	}
	return 0
}

func (x *ListBatchesRequest) GetPageToken() string {
	if x != nil {
		return x.PageToken
	}
	return ""
}

func (x *ListBatchesRequest) GetStale() bool {
	if x != nil {
		return x.Stale
	}
	return false
}

func (x *ListBatchesRequest) GetAllowPartial() bool {
	if x != nil {
		return x.AllowPartial
	}
	return false
}

// From ListBatches.
type ListBatchesResponse struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// The batches, in byte order of their queues and names.
	Batches []*Batch `protobuf:"bytes,1,rep,name=batches,proto3" json:"batches,omitempty"`
	// For the next page. Empty: there is none. Opaque.
	NextPageToken string `protobuf:"bytes,2,opt,name=next_page_token,json=nextPageToken,proto3" json:"next_page_token,omitempty"`
	// With allow_partial: the shards whose batches are missing here, ascending.
	MissingShards []uint32 `protobuf:"varint,3,rep,packed,name=missing_shards,json=missingShards,proto3" json:"missing_shards,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ListBatchesResponse) Reset() {
	*x = ListBatchesResponse{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[30]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ListBatchesResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ListBatchesResponse) ProtoMessage() {}

func (x *ListBatchesResponse) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[30]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ListBatchesResponse.ProtoReflect.Descriptor instead.
func (*ListBatchesResponse) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{30}
}

func (x *ListBatchesResponse) GetBatches() []*Batch {
	if x != nil {
		return x.Batches
	}
	return nil
}

func (x *ListBatchesResponse) GetNextPageToken() string {
	if x != nil {
		return x.NextPageToken
	}
	return ""
}

func (x *ListBatchesResponse) GetMissingShards() []uint32 {
	if x != nil {
		return x.MissingShards
	}
	return nil
}

// For CancelBatch.
type CancelBatchRequest struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// The queue's name. Required.
	Queue string `protobuf:"bytes,1,opt,name=queue,proto3" json:"queue,omitempty"`
	// The batch's name. Required.
	Name          string `protobuf:"bytes,2,opt,name=name,proto3" json:"name,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *CancelBatchRequest) Reset() {
	*x = CancelBatchRequest{}
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[31]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *CancelBatchRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*CancelBatchRequest) ProtoMessage() {}

func (x *CancelBatchRequest) ProtoReflect() protoreflect.Message {
	mi := &file_holdfast_v1_holdfast_proto_msgTypes[31]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use CancelBatchRequest.ProtoReflect.Descriptor instead.
func (*CancelBatchRequest) Descriptor() ([]byte, []int) {
	return file_holdfast_v1_holdfast_proto_rawDescGZIP(), []int{31}
}

func (x *CancelBatchRequest) GetQueue() string {
	if x != nil {
		return x.Queue
	}
	return ""
}

func (x *CancelBatchRequest) GetName() string {
	if x != nil {
		return x.Name
	}
	return ""
}

var File_holdfast_v1_holdfast_proto protoreflect.FileDescriptor

const file_holdfast_v1_holdfast_proto_rawDesc = "" +
	"\n" +
	"\x1aholdfast/v1/holdfast.proto\x12\vholdfast.v1\x1a\x1egoogle/protobuf/duration.proto\x1a google/protobuf/field_mask.proto\x1a\x17google/rpc/status.proto\x1a\x19holdfast/v1/enqueue.proto\x1a\x15holdfast/v1/job.proto\x1a\x17holdfast/v1/queue.proto\x1a\x18holdfast/v1/settle.proto\x1a\x16holdfast/v1/work.proto\"\xf9\x03\n" +
	"\x0eReserveRequest\x12\x16\n" +
	"\x06queues\x18\x01 \x03(\tR\x06queues\x12\x19\n" +
	"\bmax_jobs\x18\x02 \x01(\rR\amaxJobs\x12-\n" +
	"\x04wait\x18\x03 \x01(\v2\x19.google.protobuf.DurationR\x04wait\x12/\n" +
	"\x05lease\x18\x04 \x01(\v2\x19.google.protobuf.DurationR\x05lease\x12\x1d\n" +
	"\n" +
	"request_id\x18\x05 \x01(\tR\trequestId\x12I\n" +
	"\x13request_id_lifetime\x18\x06 \x01(\v2\x19.google.protobuf.DurationR\x11requestIdLifetime\x12\x1b\n" +
	"\tgive_back\x18\a \x01(\bR\bgiveBack\x123\n" +
	"\x06worker\x18\b \x01(\v2\x1b.holdfast.v1.WorkerIdentityR\x06worker\x12+\n" +
	"\x11expected_revision\x18\t \x01(\x04R\x10expectedRevision\x12\x1d\n" +
	"\n" +
	"note_start\x18\n" +
	" \x01(\bR\tnoteStart\x12+\n" +
	"\x12request_id_in_slot\x18\v \x01(\bR\x0frequestIdInSlot\x12\x1f\n" +
	"\vknows_waits\x18\f \x01(\bR\n" +
	"knowsWaits\"S\n" +
	"\x0fReserveResponse\x12$\n" +
	"\x04jobs\x18\x01 \x03(\v2\x10.holdfast.v1.JobR\x04jobs\x12\x1a\n" +
	"\breplayed\x18\x02 \x01(\bR\breplayed\"\xfe\x01\n" +
	"\vKickRequest\x12\x14\n" +
	"\x05queue\x18\x01 \x01(\tR\x05queue\x12\x19\n" +
	"\bmax_jobs\x18\x02 \x01(\rR\amaxJobs\x12)\n" +
	"\x04from\x18\x03 \x01(\x0e2\x15.holdfast.v1.KickFromR\x04from\x12\x1d\n" +
	"\n" +
	"request_id\x18\x04 \x01(\tR\trequestId\x12I\n" +
	"\x13request_id_lifetime\x18\x05 \x01(\v2\x19.google.protobuf.DurationR\x11requestIdLifetime\x12)\n" +
	"\x10include_sleeping\x18\x06 \x01(\bR\x0fincludeSleeping\"\xd5\x01\n" +
	"\fKickResponse\x12\x1f\n" +
	"\vkicked_jobs\x18\x01 \x01(\x04R\n" +
	"kickedJobs\x12\x1a\n" +
	"\breplayed\x18\x02 \x01(\bR\breplayed\x124\n" +
	"\bwarnings\x18\x03 \x03(\v2\x18.holdfast.v1.CallWarningR\bwarnings\x12)\n" +
	"\x10skipped_sleeping\x18\x04 \x01(\rR\x0fskippedSleeping\x12'\n" +
	"\x0fskipped_doubles\x18\x05 \x01(\rR\x0eskippedDoubles\"\xaa\x01\n" +
	"\x0fKickJobsRequest\x12\x17\n" +
	"\ajob_ids\x18\x01 \x03(\x04R\x06jobIds\x12\x1d\n" +
	"\n" +
	"request_id\x18\x02 \x01(\tR\trequestId\x12I\n" +
	"\x13request_id_lifetime\x18\x03 \x01(\v2\x19.google.protobuf.DurationR\x11requestIdLifetime\x12\x14\n" +
	"\x05steps\x18\x04 \x03(\tR\x05steps\"\x96\x01\n" +
	"\x10KickJobsResponse\x120\n" +
	"\aresults\x18\x01 \x03(\v2\x16.holdfast.v1.JobResultR\aresults\x12\x1a\n" +
	"\breplayed\x18\x02 \x01(\bR\breplayed\x124\n" +
	"\bwarnings\x18\x03 \x03(\v2\x18.holdfast.v1.CallWarningR\bwarnings\"u\n" +
	"\tJobResult\x12(\n" +
	"\x05error\x18\x01 \x01(\v2\x12.google.rpc.StatusR\x05error\x12'\n" +
	"\x0flease_continues\x18\x02 \x01(\bR\x0eleaseContinues\x12\x15\n" +
	"\x06job_id\x18\x03 \x01(\x04R\x05jobId\"\xcc\x02\n" +
	"\vPeekRequest\x12\x17\n" +
	"\x06job_id\x18\x01 \x01(\x04H\x00R\x05jobId\x12*\n" +
	"\x04next\x18\x02 \x01(\v2\x14.holdfast.v1.NextJobH\x00R\x04next\x12'\n" +
	"\x03key\x18\b \x01(\v2\x13.holdfast.v1.JobKeyH\x00R\x03key\x12(\n" +
	"\x04view\x18\x03 \x01(\x0e2\x14.holdfast.v1.JobViewR\x04view\x12\x14\n" +
	"\x05stale\x18\x04 \x01(\bR\x05stale\x12\x1f\n" +
	"\vwith_worker\x18\x05 \x01(\bR\n" +
	"withWorker\x12$\n" +
	"\x0ebody_bytes_max\x18\x06 \x01(\rR\fbodyBytesMax\x12#\n" +
	"\rwith_finished\x18\a \x01(\bR\fwithFinished\x12\x19\n" +
	"\bwith_log\x18\t \x01(\bR\awithLogB\b\n" +
	"\x06target\"L\n" +
	"\aNextJob\x12\x14\n" +
	"\x05queue\x18\x01 \x01(\tR\x05queue\x12+\n" +
	"\x05state\x18\x02 \x01(\x0e2\x15.holdfast.v1.JobStateR\x05state\"2\n" +
	"\fPeekResponse\x12\"\n" +
	"\x03job\x18\x01 \x01(\v2\x10.holdfast.v1.JobR\x03job\"\x89\x03\n" +
	"\x0fListJobsRequest\x12\x14\n" +
	"\x05queue\x18\x01 \x01(\tR\x05queue\x12+\n" +
	"\x05state\x18\x02 \x01(\x0e2\x15.holdfast.v1.JobStateR\x05state\x12\x1b\n" +
	"\tpage_size\x18\x03 \x01(\rR\bpageSize\x12\x1d\n" +
	"\n" +
	"page_token\x18\x04 \x01(\tR\tpageToken\x12(\n" +
	"\x04view\x18\x05 \x01(\x0e2\x14.holdfast.v1.JobViewR\x04view\x12\x14\n" +
	"\x05stale\x18\x06 \x01(\bR\x05stale\x12!\n" +
	"\fnewest_first\x18\a \x01(\bR\vnewestFirst\x12.\n" +
	"\x06filter\x18\b \x01(\v2\x16.holdfast.v1.JobFilterR\x06filter\x12\x1d\n" +
	"\n" +
	"scan_limit\x18\t \x01(\rR\tscanLimit\x12\x1f\n" +
	"\vwith_worker\x18\n" +
	" \x01(\bR\n" +
	"withWorker\x12$\n" +
	"\x0ebody_bytes_max\x18\v \x01(\rR\fbodyBytesMax\"\x99\x01\n" +
	"\x10ListJobsResponse\x12$\n" +
	"\x04jobs\x18\x01 \x03(\v2\x10.holdfast.v1.JobR\x04jobs\x12&\n" +
	"\x0fnext_page_token\x18\x02 \x01(\tR\rnextPageToken\x12!\n" +
	"\fscanned_jobs\x18\x03 \x01(\rR\vscannedJobs\x12\x14\n" +
	"\x05bound\x18\x04 \x01(\tR\x05bound\"\xa6\x02\n" +
	"\x11DeleteJobsRequest\x12\x17\n" +
	"\ajob_ids\x18\x01 \x03(\x04R\x06jobIds\x12'\n" +
	"\x0fcancel_reserved\x18\x02 \x01(\bR\x0ecancelReserved\x12\x1d\n" +
	"\n" +
	"request_id\x18\x03 \x01(\tR\trequestId\x12I\n" +
	"\x13request_id_lifetime\x18\x04 \x01(\v2\x19.google.protobuf.DurationR\x11requestIdLifetime\x12>\n" +
	"\rkeep_finished\x18\x05 \x01(\v2\x19.google.protobuf.DurationR\fkeepFinished\x12%\n" +
	"\x03key\x18\x06 \x01(\v2\x13.holdfast.v1.JobKeyR\x03key\"\x98\x01\n" +
	"\x12DeleteJobsResponse\x120\n" +
	"\aresults\x18\x01 \x03(\v2\x16.holdfast.v1.JobResultR\aresults\x12\x1a\n" +
	"\breplayed\x18\x02 \x01(\bR\breplayed\x124\n" +
	"\bwarnings\x18\x03 \x03(\v2\x18.holdfast.v1.CallWarningR\bwarnings\"\xee\x01\n" +
	"\x11PurgeQueueRequest\x12\x14\n" +
	"\x05queue\x18\x01 \x01(\tR\x05queue\x12-\n" +
	"\x06states\x18\x02 \x03(\x0e2\x15.holdfast.v1.JobStateR\x06states\x12\x1d\n" +
	"\n" +
	"request_id\x18\x03 \x01(\tR\trequestId\x12I\n" +
	"\x13request_id_lifetime\x18\x04 \x01(\v2\x19.google.protobuf.DurationR\x11requestIdLifetime\x12*\n" +
	"\x11forget_dedup_keys\x18\x05 \x01(\bR\x0fforgetDedupKeys\"S\n" +
	"\x12PurgeQueueResponse\x12!\n" +
	"\fdeleted_jobs\x18\x01 \x01(\x04R\vdeletedJobs\x12\x1a\n" +
	"\breplayed\x18\x02 \x01(\bR\breplayed\"\x9d\x01\n" +
	"\x11PauseQueueRequest\x12\x14\n" +
	"\x05queue\x18\x01 \x01(\tR\x05queue\x125\n" +
	"\bduration\x18\x02 \x01(\v2\x19.google.protobuf.DurationR\bduration\x12#\n" +
	"\rallow_missing\x18\x03 \x01(\bR\fallowMissing\x12\x16\n" +
	"\x06reason\x18\x04 \x01(\tR\x06reason\"\x14\n" +
	"\x12PauseQueueResponse\"I\n" +
	"\x12ResumeQueueRequest\x12\x14\n" +
	"\x05queue\x18\x01 \x01(\tR\x05queue\x12\x1d\n" +
	"\n" +
	"only_holds\x18\x02 \x01(\bR\tonlyHolds\"K\n" +
	"\x13ResumeQueueResponse\x124\n" +
	"\bwarnings\x18\x01 \x03(\v2\x18.holdfast.v1.CallWarningR\bwarnings\";\n" +
	"\x0fGetQueueRequest\x12\x12\n" +
	"\x04name\x18\x01 \x01(\tR\x04name\x12\x14\n" +
	"\x05stale\x18\x02 \x01(\bR\x05stale\"\xd1\x01\n" +
	"\x12UpdateQueueRequest\x12(\n" +
	"\x05queue\x18\x01 \x01(\v2\x12.holdfast.v1.QueueR\x05queue\x12;\n" +
	"\vupdate_mask\x18\x02 \x01(\v2\x1a.google.protobuf.FieldMaskR\n" +
	"updateMask\x12+\n" +
	"\x11expected_revision\x18\x03 \x01(\x04R\x10expectedRevision\x12'\n" +
	"\x0fretroactive_ttl\x18\x04 \x01(\bR\x0eretroactiveTtl\"/\n" +
	"\x17GetQueueDefaultsRequest\x12\x14\n" +
	"\x05stale\x18\x01 \x01(\bR\x05stale\"Y\n" +
	"\x1aUpdateQueueDefaultsRequest\x12;\n" +
	"\fretry_policy\x18\x01 \x01(\v2\x18.holdfast.v1.RetryPolicyR\vretryPolicy\"\xe9\x01\n" +
	"\x11ListQueuesRequest\x12\x1b\n" +
	"\tpage_size\x18\x01 \x01(\rR\bpageSize\x12\x1d\n" +
	"\n" +
	"page_token\x18\x02 \x01(\tR\tpageToken\x12\x16\n" +
	"\x06prefix\x18\x03 \x01(\tR\x06prefix\x12\x14\n" +
	"\x05stale\x18\x04 \x01(\bR\x05stale\x12-\n" +
	"\x05order\x18\x05 \x01(\x0e2\x17.holdfast.v1.QueueOrderR\x05order\x12\x16\n" +
	"\x06search\x18\x06 \x01(\tR\x06search\x12#\n" +
	"\rallow_partial\x18\a \x01(\bR\fallowPartial\"\x86\x02\n" +
	"\x12ListQueuesResponse\x12*\n" +
	"\x06queues\x18\x01 \x03(\v2\x12.holdfast.v1.QueueR\x06queues\x12&\n" +
	"\x0fnext_page_token\x18\x02 \x01(\tR\rnextPageToken\x12'\n" +
	"\x0fmatching_queues\x18\x03 \x01(\x04R\x0ematchingQueues\x12%\n" +
	"\x0emissing_shards\x18\x04 \x03(\rR\rmissingShards\x12%\n" +
	"\x0estopped_shards\x18\x05 \x03(\rR\rstoppedShards\x12%\n" +
	"\x0estopped_queues\x18\x06 \x01(\x04R\rstoppedQueues\"\x92\x01\n" +
	"\x12DeleteQueueRequest\x12\x12\n" +
	"\x04name\x18\x01 \x01(\tR\x04name\x12\x1d\n" +
	"\n" +
	"request_id\x18\x02 \x01(\tR\trequestId\x12I\n" +
	"\x13request_id_lifetime\x18\x03 \x01(\v2\x19.google.protobuf.DurationR\x11requestIdLifetime\"\x8a\x01\n" +
	"\x13DeleteQueueResponse\x12!\n" +
	"\fdeleted_jobs\x18\x01 \x01(\x04R\vdeletedJobs\x12\x1a\n" +
	"\breplayed\x18\x02 \x01(\bR\breplayed\x124\n" +
	"\bwarnings\x18\x03 \x03(\v2\x18.holdfast.v1.CallWarningR\bwarnings\"Q\n" +
	"\x0fGetBatchRequest\x12\x14\n" +
	"\x05queue\x18\x01 \x01(\tR\x05queue\x12\x12\n" +
	"\x04name\x18\x02 \x01(\tR\x04name\x12\x14\n" +
	"\x05stale\x18\x03 \x01(\bR\x05stale\"\xc4\x01\n" +
	"\x12ListBatchesRequest\x12\x14\n" +
	"\x05queue\x18\x01 \x01(\tR\x05queue\x12!\n" +
	"\fonly_running\x18\x02 \x01(\bR\vonlyRunning\x12\x1b\n" +
	"\tpage_size\x18\x03 \x01(\rR\bpageSize\x12\x1d\n" +
	"\n" +
	"page_token\x18\x04 \x01(\tR\tpageToken\x12\x14\n" +
	"\x05stale\x18\x05 \x01(\bR\x05stale\x12#\n" +
	"\rallow_partial\x18\x06 \x01(\bR\fallowPartial\"\x92\x01\n" +
	"\x13ListBatchesResponse\x12,\n" +
	"\abatches\x18\x01 \x03(\v2\x12.holdfast.v1.BatchR\abatches\x12&\n" +
	"\x0fnext_page_token\x18\x02 \x01(\tR\rnextPageToken\x12%\n" +
	"\x0emissing_shards\x18\x03 \x03(\rR\rmissingShards\">\n" +
	"\x12CancelBatchRequest\x12\x14\n" +
	"\x05queue\x18\x01 \x01(\tR\x05queue\x12\x12\n" +
	"\x04name\x18\x02 \x01(\tR\x04name*u\n" +
	"\bKickFrom\x12\x19\n" +
	"\x15KICK_FROM_UNSPECIFIED\x10\x00\x12!\n" +
	"\x1dKICK_FROM_BURIED_ELSE_DELAYED\x10\x01\x12\x14\n" +
	"\x10KICK_FROM_BURIED\x10\x02\x12\x15\n" +
	"\x11KICK_FROM_DELAYED\x10\x03*\xd2\x01\n" +
	"\n" +
	"QueueOrder\x12\x1b\n" +
	"\x17QUEUE_ORDER_UNSPECIFIED\x10\x00\x12\x14\n" +
	"\x10QUEUE_ORDER_NAME\x10\x01\x12\x17\n" +
	"\x13QUEUE_ORDER_TROUBLE\x10\x02\x12\x15\n" +
	"\x11QUEUE_ORDER_READY\x10\x03\x12\x13\n" +
	"\x0fQUEUE_ORDER_AGE\x10\x04\x12\x16\n" +
	"\x12QUEUE_ORDER_BURIED\x10\x05\x12\x18\n" +
	"\x14QUEUE_ORDER_FAILURES\x10\x06\x12\x1a\n" +
	"\x16QUEUE_ORDER_THROUGHPUT\x10\a2\xa5\x16\n" +
	"\bHoldfast\x12D\n" +
	"\aEnqueue\x12\x1b.holdfast.v1.EnqueueRequest\x1a\x1c.holdfast.v1.EnqueueResponse\x12Y\n" +
	"\x0eEnqueuePending\x12\".holdfast.v1.EnqueuePendingRequest\x1a#.holdfast.v1.EnqueuePendingResponse\x12V\n" +
	"\rSettlePending\x12!.holdfast.v1.SettlePendingRequest\x1a\".holdfast.v1.SettlePendingResponse\x12D\n" +
	"\aReserve\x12\x1b.holdfast.v1.ReserveRequest\x1a\x1c.holdfast.v1.ReserveResponse\x12A\n" +
	"\x06Delete\x12\x1a.holdfast.v1.DeleteRequest\x1a\x1b.holdfast.v1.DeleteResponse\x12D\n" +
	"\aRelease\x12\x1b.holdfast.v1.ReleaseRequest\x1a\x1c.holdfast.v1.ReleaseResponse\x12>\n" +
	"\x05Touch\x12\x19.holdfast.v1.TouchRequest\x1a\x1a.holdfast.v1.TouchResponse\x12;\n" +
	"\x04Bury\x12\x18.holdfast.v1.BuryRequest\x1a\x19.holdfast.v1.BuryResponse\x12G\n" +
	"\bComplete\x12\x1c.holdfast.v1.CompleteRequest\x1a\x1d.holdfast.v1.CompleteResponse\x12G\n" +
	"\bAddSteps\x12\x1c.holdfast.v1.AddStepsRequest\x1a\x1d.holdfast.v1.AddStepsResponse\x12J\n" +
	"\tListSteps\x12\x1d.holdfast.v1.ListStepsRequest\x1a\x1e.holdfast.v1.ListStepsResponse\x12J\n" +
	"\tFinishJob\x12\x1d.holdfast.v1.FinishJobRequest\x1a\x1e.holdfast.v1.FinishJobResponse\x12P\n" +
	"\vSendMessage\x12\x1f.holdfast.v1.SendMessageRequest\x1a .holdfast.v1.SendMessageResponse\x12;\n" +
	"\x04Kick\x12\x18.holdfast.v1.KickRequest\x1a\x19.holdfast.v1.KickResponse\x12G\n" +
	"\bKickJobs\x12\x1c.holdfast.v1.KickJobsRequest\x1a\x1d.holdfast.v1.KickJobsResponse\x12;\n" +
	"\x04Peek\x12\x18.holdfast.v1.PeekRequest\x1a\x19.holdfast.v1.PeekResponse\x12G\n" +
	"\bListJobs\x12\x1c.holdfast.v1.ListJobsRequest\x1a\x1d.holdfast.v1.ListJobsResponse\x12M\n" +
	"\n" +
	"WaitForJob\x12\x1e.holdfast.v1.WaitForJobRequest\x1a\x1f.holdfast.v1.WaitForJobResponse\x12G\n" +
	"\bRerunJob\x12\x1c.holdfast.v1.RerunJobRequest\x1a\x1d.holdfast.v1.RerunJobResponse\x12D\n" +
	"\aEditJob\x12\x1b.holdfast.v1.EditJobRequest\x1a\x1c.holdfast.v1.EditJobResponse\x12M\n" +
	"\n" +
	"DeleteJobs\x12\x1e.holdfast.v1.DeleteJobsRequest\x1a\x1f.holdfast.v1.DeleteJobsResponse\x12M\n" +
	"\n" +
	"PurgeQueue\x12\x1e.holdfast.v1.PurgeQueueRequest\x1a\x1f.holdfast.v1.PurgeQueueResponse\x12M\n" +
	"\n" +
	"PauseQueue\x12\x1e.holdfast.v1.PauseQueueRequest\x1a\x1f.holdfast.v1.PauseQueueResponse\x12P\n" +
	"\vResumeQueue\x12\x1f.holdfast.v1.ResumeQueueRequest\x1a .holdfast.v1.ResumeQueueResponse\x12<\n" +
	"\bGetQueue\x12\x1c.holdfast.v1.GetQueueRequest\x1a\x12.holdfast.v1.Queue\x12B\n" +
	"\vUpdateQueue\x12\x1f.holdfast.v1.UpdateQueueRequest\x1a\x12.holdfast.v1.Queue\x12M\n" +
	"\n" +
	"ListQueues\x12\x1e.holdfast.v1.ListQueuesRequest\x1a\x1f.holdfast.v1.ListQueuesResponse\x12M\n" +
	"\n" +
	"ListGroups\x12\x1e.holdfast.v1.ListGroupsRequest\x1a\x1f.holdfast.v1.ListGroupsResponse\x12E\n" +
	"\vUpdateGroup\x12\x1f.holdfast.v1.UpdateGroupRequest\x1a\x15.holdfast.v1.JobGroup\x12<\n" +
	"\bGetBatch\x12\x1c.holdfast.v1.GetBatchRequest\x1a\x12.holdfast.v1.Batch\x12P\n" +
	"\vListBatches\x12\x1f.holdfast.v1.ListBatchesRequest\x1a .holdfast.v1.ListBatchesResponse\x12B\n" +
	"\vCancelBatch\x12\x1f.holdfast.v1.CancelBatchRequest\x1a\x12.holdfast.v1.Batch\x12P\n" +
	"\vDeleteQueue\x12\x1f.holdfast.v1.DeleteQueueRequest\x1a .holdfast.v1.DeleteQueueResponse\x12T\n" +
	"\x10GetQueueDefaults\x12$.holdfast.v1.GetQueueDefaultsRequest\x1a\x1a.holdfast.v1.QueueDefaults\x12Z\n" +
	"\x13UpdateQueueDefaults\x12'.holdfast.v1.UpdateQueueDefaultsRequest\x1a\x1a.holdfast.v1.QueueDefaults\x12Z\n" +
	"\rEnqueueStream\x12!.holdfast.v1.EnqueueStreamRequest\x1a\".holdfast.v1.EnqueueStreamResponse(\x010\x01\x12?\n" +
	"\x04Work\x12\x18.holdfast.v1.WorkRequest\x1a\x19.holdfast.v1.WorkResponse(\x010\x01\x12S\n" +
	"\fReportLeases\x12 .holdfast.v1.ReportLeasesRequest\x1a!.holdfast.v1.ReportLeasesResponseBM\n" +
	"\x0eio.holdfast.v1B\rHoldfastProtoP\x01Z'holdfast.example/holdfast/v1;holdfastv1\xf8\x01\x01b\x06proto3"

var (
	file_holdfast_v1_holdfast_proto_rawDescOnce sync.Once
	file_holdfast_v1_holdfast_proto_rawDescData []byte
)

func file_holdfast_v1_holdfast_proto_rawDescGZIP() []byte {
	file_holdfast_v1_holdfast_proto_rawDescOnce.Do(func() {
		file_holdfast_v1_holdfast_proto_rawDescData = protoimpl.X.CompressGZIP(unsafe.Slice(unsafe.StringData(file_holdfast_v1_holdfast_proto_rawDesc), len(file_holdfast_v1_holdfast_proto_rawDesc)))
	})
	return file_holdfast_v1_holdfast_proto_rawDescData
}

var file_holdfast_v1_holdfast_proto_enumTypes = make([]protoimpl.EnumInfo, 2)
var file_holdfast_v1_holdfast_proto_msgTypes = make([]protoimpl.MessageInfo, 32)
var file_holdfast_v1_holdfast_proto_goTypes = []any{
	(KickFrom)(0),                      // 0: holdfast.v1.KickFrom
	(QueueOrder)(0),                    // 1: holdfast.v1.QueueOrder
	(*ReserveRequest)(nil),             // 2: holdfast.v1.ReserveRequest
	(*ReserveResponse)(nil),            // 3: holdfast.v1.ReserveResponse
	(*KickRequest)(nil),                // 4: holdfast.v1.KickRequest
	(*KickResponse)(nil),               // 5: holdfast.v1.KickResponse
	(*KickJobsRequest)(nil),            // 6: holdfast.v1.KickJobsRequest
	(*KickJobsResponse)(nil),           // 7: holdfast.v1.KickJobsResponse
	(*JobResult)(nil),                  // 8: holdfast.v1.JobResult
	(*PeekRequest)(nil),                // 9: holdfast.v1.PeekRequest
	(*NextJob)(nil),                    // 10: holdfast.v1.NextJob
	(*PeekResponse)(nil),               // 11: holdfast.v1.PeekResponse
	(*ListJobsRequest)(nil),            // 12: holdfast.v1.ListJobsRequest
	(*ListJobsResponse)(nil),           // 13: holdfast.v1.ListJobsResponse
	(*DeleteJobsRequest)(nil),          // 14: holdfast.v1.DeleteJobsRequest
	(*DeleteJobsResponse)(nil),         // 15: holdfast.v1.DeleteJobsResponse
	(*PurgeQueueRequest)(nil),          // 16: holdfast.v1.PurgeQueueRequest
	(*PurgeQueueResponse)(nil),         // 17: holdfast.v1.PurgeQueueResponse
	(*PauseQueueRequest)(nil),          // 18: holdfast.v1.PauseQueueRequest
	(*PauseQueueResponse)(nil),         // 19: holdfast.v1.PauseQueueResponse
	(*ResumeQueueRequest)(nil),         // 20: holdfast.v1.ResumeQueueRequest
	(*ResumeQueueResponse)(nil),        // 21: holdfast.v1.ResumeQueueResponse
	(*GetQueueRequest)(nil),            // 22: holdfast.v1.GetQueueRequest
	(*UpdateQueueRequest)(nil),         // 23: holdfast.v1.UpdateQueueRequest
	(*GetQueueDefaultsRequest)(nil),    // 24: holdfast.v1.GetQueueDefaultsRequest
	(*UpdateQueueDefaultsRequest)(nil), // 25: holdfast.v1.UpdateQueueDefaultsRequest
	(*ListQueuesRequest)(nil),          // 26: holdfast.v1.ListQueuesRequest
	(*ListQueuesResponse)(nil),         // 27: holdfast.v1.ListQueuesResponse
	(*DeleteQueueRequest)(nil),         // 28: holdfast.v1.DeleteQueueRequest
	(*DeleteQueueResponse)(nil),        // 29: holdfast.v1.DeleteQueueResponse
	(*GetBatchRequest)(nil),            // 30: holdfast.v1.GetBatchRequest
	(*ListBatchesRequest)(nil),         // 31: holdfast.v1.ListBatchesRequest
	(*ListBatchesResponse)(nil),        // 32: holdfast.v1.ListBatchesResponse
	(*CancelBatchRequest)(nil),         // 33: holdfast.v1.CancelBatchRequest
	(*durationpb.Duration)(nil),        // 34: google.protobuf.Duration
	(*WorkerIdentity)(nil),             // 35: holdfast.v1.WorkerIdentity
	(*Job)(nil),                        // 36: holdfast.v1.Job
	(*CallWarning)(nil),                // 37: holdfast.v1.CallWarning
	(*status.Status)(nil),              // 38: google.rpc.Status
	(*JobKey)(nil),                     // 39: holdfast.v1.JobKey
	(JobView)(0),                       // 40: holdfast.v1.JobView
	(JobState)(0),                      // 41: holdfast.v1.JobState
	(*JobFilter)(nil),                  // 42: holdfast.v1.JobFilter
	(*Queue)(nil),                      // 43: holdfast.v1.Queue
	(*fieldmaskpb.FieldMask)(nil),      // 44: google.protobuf.FieldMask
	(*RetryPolicy)(nil),                // 45: holdfast.v1.RetryPolicy
	(*Batch)(nil),                      // 46: holdfast.v1.Batch
	(*EnqueueRequest)(nil),             // 47: holdfast.v1.EnqueueRequest
	(*EnqueuePendingRequest)(nil),      // 48: holdfast.v1.EnqueuePendingRequest
	(*SettlePendingRequest)(nil),       // 49: holdfast.v1.SettlePendingRequest
	(*DeleteRequest)(nil),              // 50: holdfast.v1.DeleteRequest
	(*ReleaseRequest)(nil),             // 51: holdfast.v1.ReleaseRequest
	(*TouchRequest)(nil),               // 52: holdfast.v1.TouchRequest
	(*BuryRequest)(nil),                // 53: holdfast.v1.BuryRequest
	(*CompleteRequest)(nil),            // 54: holdfast.v1.CompleteRequest
	(*AddStepsRequest)(nil),            // 55: holdfast.v1.AddStepsRequest
	(*ListStepsRequest)(nil),           // 56: holdfast.v1.ListStepsRequest
	(*FinishJobRequest)(nil),           // 57: holdfast.v1.FinishJobRequest
	(*SendMessageRequest)(nil),         // 58: holdfast.v1.SendMessageRequest
	(*WaitForJobRequest)(nil),          // 59: holdfast.v1.WaitForJobRequest
	(*RerunJobRequest)(nil),            // 60: holdfast.v1.RerunJobRequest
	(*EditJobRequest)(nil),             // 61: holdfast.v1.EditJobRequest
	(*ListGroupsRequest)(nil),          // 62: holdfast.v1.ListGroupsRequest
	(*UpdateGroupRequest)(nil),         // 63: holdfast.v1.UpdateGroupRequest
	(*EnqueueStreamRequest)(nil),       // 64: holdfast.v1.EnqueueStreamRequest
	(*WorkRequest)(nil),                // 65: holdfast.v1.WorkRequest
	(*ReportLeasesRequest)(nil),        // 66: holdfast.v1.ReportLeasesRequest
	(*EnqueueResponse)(nil),            // 67: holdfast.v1.EnqueueResponse
	(*EnqueuePendingResponse)(nil),     // 68: holdfast.v1.EnqueuePendingResponse
	(*SettlePendingResponse)(nil),      // 69: holdfast.v1.SettlePendingResponse
	(*DeleteResponse)(nil),             // 70: holdfast.v1.DeleteResponse
	(*ReleaseResponse)(nil),            // 71: holdfast.v1.ReleaseResponse
	(*TouchResponse)(nil),              // 72: holdfast.v1.TouchResponse
	(*BuryResponse)(nil),               // 73: holdfast.v1.BuryResponse
	(*CompleteResponse)(nil),           // 74: holdfast.v1.CompleteResponse
	(*AddStepsResponse)(nil),           // 75: holdfast.v1.AddStepsResponse
	(*ListStepsResponse)(nil),          // 76: holdfast.v1.ListStepsResponse
	(*FinishJobResponse)(nil),          // 77: holdfast.v1.FinishJobResponse
	(*SendMessageResponse)(nil),        // 78: holdfast.v1.SendMessageResponse
	(*WaitForJobResponse)(nil),         // 79: holdfast.v1.WaitForJobResponse
	(*RerunJobResponse)(nil),           // 80: holdfast.v1.RerunJobResponse
	(*EditJobResponse)(nil),            // 81: holdfast.v1.EditJobResponse
	(*ListGroupsResponse)(nil),         // 82: holdfast.v1.ListGroupsResponse
	(*JobGroup)(nil),                   // 83: holdfast.v1.JobGroup
	(*QueueDefaults)(nil),              // 84: holdfast.v1.QueueDefaults
	(*EnqueueStreamResponse)(nil),      // 85: holdfast.v1.EnqueueStreamResponse
	(*WorkResponse)(nil),               // 86: holdfast.v1.WorkResponse
	(*ReportLeasesResponse)(nil),       // 87: holdfast.v1.ReportLeasesResponse
}
var file_holdfast_v1_holdfast_proto_depIdxs = []int32{
	34, // 0: holdfast.v1.ReserveRequest.wait:type_name -> google.protobuf.Duration
	34, // 1: holdfast.v1.ReserveRequest.lease:type_name -> google.protobuf.Duration
	34, // 2: holdfast.v1.ReserveRequest.request_id_lifetime:type_name -> google.protobuf.Duration
	35, // 3: holdfast.v1.ReserveRequest.worker:type_name -> holdfast.v1.WorkerIdentity
	36, // 4: holdfast.v1.ReserveResponse.jobs:type_name -> holdfast.v1.Job
	0,  // 5: holdfast.v1.KickRequest.from:type_name -> holdfast.v1.KickFrom
	34, // 6: holdfast.v1.KickRequest.request_id_lifetime:type_name -> google.protobuf.Duration
	37, // 7: holdfast.v1.KickResponse.warnings:type_name -> holdfast.v1.CallWarning
	34, // 8: holdfast.v1.KickJobsRequest.request_id_lifetime:type_name -> google.protobuf.Duration
	8,  // 9: holdfast.v1.KickJobsResponse.results:type_name -> holdfast.v1.JobResult
	37, // 10: holdfast.v1.KickJobsResponse.warnings:type_name -> holdfast.v1.CallWarning
	38, // 11: holdfast.v1.JobResult.error:type_name -> google.rpc.Status
	10, // 12: holdfast.v1.PeekRequest.next:type_name -> holdfast.v1.NextJob
	39, // 13: holdfast.v1.PeekRequest.key:type_name -> holdfast.v1.JobKey
	40, // 14: holdfast.v1.PeekRequest.view:type_name -> holdfast.v1.JobView
	41, // 15: holdfast.v1.NextJob.state:type_name -> holdfast.v1.JobState
	36, // 16: holdfast.v1.PeekResponse.job:type_name -> holdfast.v1.Job
	41, // 17: holdfast.v1.ListJobsRequest.state:type_name -> holdfast.v1.JobState
	40, // 18: holdfast.v1.ListJobsRequest.view:type_name -> holdfast.v1.JobView
	42, // 19: holdfast.v1.ListJobsRequest.filter:type_name -> holdfast.v1.JobFilter
	36, // 20: holdfast.v1.ListJobsResponse.jobs:type_name -> holdfast.v1.Job
	34, // 21: holdfast.v1.DeleteJobsRequest.request_id_lifetime:type_name -> google.protobuf.Duration
	34, // 22: holdfast.v1.DeleteJobsRequest.keep_finished:type_name -> google.protobuf.Duration
	39, // 23: holdfast.v1.DeleteJobsRequest.key:type_name -> holdfast.v1.JobKey
	8,  // 24: holdfast.v1.DeleteJobsResponse.results:type_name -> holdfast.v1.JobResult
	37, // 25: holdfast.v1.DeleteJobsResponse.warnings:type_name -> holdfast.v1.CallWarning
	41, // 26: holdfast.v1.PurgeQueueRequest.states:type_name -> holdfast.v1.JobState
	34, // 27: holdfast.v1.PurgeQueueRequest.request_id_lifetime:type_name -> google.protobuf.Duration
	34, // 28: holdfast.v1.PauseQueueRequest.duration:type_name -> google.protobuf.Duration
	37, // 29: holdfast.v1.ResumeQueueResponse.warnings:type_name -> holdfast.v1.CallWarning
	43, // 30: holdfast.v1.UpdateQueueRequest.queue:type_name -> holdfast.v1.Queue
	44, // 31: holdfast.v1.UpdateQueueRequest.update_mask:type_name -> google.protobuf.FieldMask
	45, // 32: holdfast.v1.UpdateQueueDefaultsRequest.retry_policy:type_name -> holdfast.v1.RetryPolicy
	1,  // 33: holdfast.v1.ListQueuesRequest.order:type_name -> holdfast.v1.QueueOrder
	43, // 34: holdfast.v1.ListQueuesResponse.queues:type_name -> holdfast.v1.Queue
	34, // 35: holdfast.v1.DeleteQueueRequest.request_id_lifetime:type_name -> google.protobuf.Duration
	37, // 36: holdfast.v1.DeleteQueueResponse.warnings:type_name -> holdfast.v1.CallWarning
	46, // 37: holdfast.v1.ListBatchesResponse.batches:type_name -> holdfast.v1.Batch
	47, // 38: holdfast.v1.Holdfast.Enqueue:input_type -> holdfast.v1.EnqueueRequest
	48, // 39: holdfast.v1.Holdfast.EnqueuePending:input_type -> holdfast.v1.EnqueuePendingRequest
	49, // 40: holdfast.v1.Holdfast.SettlePending:input_type -> holdfast.v1.SettlePendingRequest
	2,  // 41: holdfast.v1.Holdfast.Reserve:input_type -> holdfast.v1.ReserveRequest
	50, // 42: holdfast.v1.Holdfast.Delete:input_type -> holdfast.v1.DeleteRequest
	51, // 43: holdfast.v1.Holdfast.Release:input_type -> holdfast.v1.ReleaseRequest
	52, // 44: holdfast.v1.Holdfast.Touch:input_type -> holdfast.v1.TouchRequest
	53, // 45: holdfast.v1.Holdfast.Bury:input_type -> holdfast.v1.BuryRequest
	54, // 46: holdfast.v1.Holdfast.Complete:input_type -> holdfast.v1.CompleteRequest
	55, // 47: holdfast.v1.Holdfast.AddSteps:input_type -> holdfast.v1.AddStepsRequest
	56, // 48: holdfast.v1.Holdfast.ListSteps:input_type -> holdfast.v1.ListStepsRequest
	57, // 49: holdfast.v1.Holdfast.FinishJob:input_type -> holdfast.v1.FinishJobRequest
	58, // 50: holdfast.v1.Holdfast.SendMessage:input_type -> holdfast.v1.SendMessageRequest
	4,  // 51: holdfast.v1.Holdfast.Kick:input_type -> holdfast.v1.KickRequest
	6,  // 52: holdfast.v1.Holdfast.KickJobs:input_type -> holdfast.v1.KickJobsRequest
	9,  // 53: holdfast.v1.Holdfast.Peek:input_type -> holdfast.v1.PeekRequest
	12, // 54: holdfast.v1.Holdfast.ListJobs:input_type -> holdfast.v1.ListJobsRequest
	59, // 55: holdfast.v1.Holdfast.WaitForJob:input_type -> holdfast.v1.WaitForJobRequest
	60, // 56: holdfast.v1.Holdfast.RerunJob:input_type -> holdfast.v1.RerunJobRequest
	61, // 57: holdfast.v1.Holdfast.EditJob:input_type -> holdfast.v1.EditJobRequest
	14, // 58: holdfast.v1.Holdfast.DeleteJobs:input_type -> holdfast.v1.DeleteJobsRequest
	16, // 59: holdfast.v1.Holdfast.PurgeQueue:input_type -> holdfast.v1.PurgeQueueRequest
	18, // 60: holdfast.v1.Holdfast.PauseQueue:input_type -> holdfast.v1.PauseQueueRequest
	20, // 61: holdfast.v1.Holdfast.ResumeQueue:input_type -> holdfast.v1.ResumeQueueRequest
	22, // 62: holdfast.v1.Holdfast.GetQueue:input_type -> holdfast.v1.GetQueueRequest
	23, // 63: holdfast.v1.Holdfast.UpdateQueue:input_type -> holdfast.v1.UpdateQueueRequest
	26, // 64: holdfast.v1.Holdfast.ListQueues:input_type -> holdfast.v1.ListQueuesRequest
	62, // 65: holdfast.v1.Holdfast.ListGroups:input_type -> holdfast.v1.ListGroupsRequest
	63, // 66: holdfast.v1.Holdfast.UpdateGroup:input_type -> holdfast.v1.UpdateGroupRequest
	30, // 67: holdfast.v1.Holdfast.GetBatch:input_type -> holdfast.v1.GetBatchRequest
	31, // 68: holdfast.v1.Holdfast.ListBatches:input_type -> holdfast.v1.ListBatchesRequest
	33, // 69: holdfast.v1.Holdfast.CancelBatch:input_type -> holdfast.v1.CancelBatchRequest
	28, // 70: holdfast.v1.Holdfast.DeleteQueue:input_type -> holdfast.v1.DeleteQueueRequest
	24, // 71: holdfast.v1.Holdfast.GetQueueDefaults:input_type -> holdfast.v1.GetQueueDefaultsRequest
	25, // 72: holdfast.v1.Holdfast.UpdateQueueDefaults:input_type -> holdfast.v1.UpdateQueueDefaultsRequest
	64, // 73: holdfast.v1.Holdfast.EnqueueStream:input_type -> holdfast.v1.EnqueueStreamRequest
	65, // 74: holdfast.v1.Holdfast.Work:input_type -> holdfast.v1.WorkRequest
	66, // 75: holdfast.v1.Holdfast.ReportLeases:input_type -> holdfast.v1.ReportLeasesRequest
	67, // 76: holdfast.v1.Holdfast.Enqueue:output_type -> holdfast.v1.EnqueueResponse
	68, // 77: holdfast.v1.Holdfast.EnqueuePending:output_type -> holdfast.v1.EnqueuePendingResponse
	69, // 78: holdfast.v1.Holdfast.SettlePending:output_type -> holdfast.v1.SettlePendingResponse
	3,  // 79: holdfast.v1.Holdfast.Reserve:output_type -> holdfast.v1.ReserveResponse
	70, // 80: holdfast.v1.Holdfast.Delete:output_type -> holdfast.v1.DeleteResponse
	71, // 81: holdfast.v1.Holdfast.Release:output_type -> holdfast.v1.ReleaseResponse
	72, // 82: holdfast.v1.Holdfast.Touch:output_type -> holdfast.v1.TouchResponse
	73, // 83: holdfast.v1.Holdfast.Bury:output_type -> holdfast.v1.BuryResponse
	74, // 84: holdfast.v1.Holdfast.Complete:output_type -> holdfast.v1.CompleteResponse
	75, // 85: holdfast.v1.Holdfast.AddSteps:output_type -> holdfast.v1.AddStepsResponse
	76, // 86: holdfast.v1.Holdfast.ListSteps:output_type -> holdfast.v1.ListStepsResponse
	77, // 87: holdfast.v1.Holdfast.FinishJob:output_type -> holdfast.v1.FinishJobResponse
	78, // 88: holdfast.v1.Holdfast.SendMessage:output_type -> holdfast.v1.SendMessageResponse
	5,  // 89: holdfast.v1.Holdfast.Kick:output_type -> holdfast.v1.KickResponse
	7,  // 90: holdfast.v1.Holdfast.KickJobs:output_type -> holdfast.v1.KickJobsResponse
	11, // 91: holdfast.v1.Holdfast.Peek:output_type -> holdfast.v1.PeekResponse
	13, // 92: holdfast.v1.Holdfast.ListJobs:output_type -> holdfast.v1.ListJobsResponse
	79, // 93: holdfast.v1.Holdfast.WaitForJob:output_type -> holdfast.v1.WaitForJobResponse
	80, // 94: holdfast.v1.Holdfast.RerunJob:output_type -> holdfast.v1.RerunJobResponse
	81, // 95: holdfast.v1.Holdfast.EditJob:output_type -> holdfast.v1.EditJobResponse
	15, // 96: holdfast.v1.Holdfast.DeleteJobs:output_type -> holdfast.v1.DeleteJobsResponse
	17, // 97: holdfast.v1.Holdfast.PurgeQueue:output_type -> holdfast.v1.PurgeQueueResponse
	19, // 98: holdfast.v1.Holdfast.PauseQueue:output_type -> holdfast.v1.PauseQueueResponse
	21, // 99: holdfast.v1.Holdfast.ResumeQueue:output_type -> holdfast.v1.ResumeQueueResponse
	43, // 100: holdfast.v1.Holdfast.GetQueue:output_type -> holdfast.v1.Queue
	43, // 101: holdfast.v1.Holdfast.UpdateQueue:output_type -> holdfast.v1.Queue
	27, // 102: holdfast.v1.Holdfast.ListQueues:output_type -> holdfast.v1.ListQueuesResponse
	82, // 103: holdfast.v1.Holdfast.ListGroups:output_type -> holdfast.v1.ListGroupsResponse
	83, // 104: holdfast.v1.Holdfast.UpdateGroup:output_type -> holdfast.v1.JobGroup
	46, // 105: holdfast.v1.Holdfast.GetBatch:output_type -> holdfast.v1.Batch
	32, // 106: holdfast.v1.Holdfast.ListBatches:output_type -> holdfast.v1.ListBatchesResponse
	46, // 107: holdfast.v1.Holdfast.CancelBatch:output_type -> holdfast.v1.Batch
	29, // 108: holdfast.v1.Holdfast.DeleteQueue:output_type -> holdfast.v1.DeleteQueueResponse
	84, // 109: holdfast.v1.Holdfast.GetQueueDefaults:output_type -> holdfast.v1.QueueDefaults
	84, // 110: holdfast.v1.Holdfast.UpdateQueueDefaults:output_type -> holdfast.v1.QueueDefaults
	85, // 111: holdfast.v1.Holdfast.EnqueueStream:output_type -> holdfast.v1.EnqueueStreamResponse
	86, // 112: holdfast.v1.Holdfast.Work:output_type -> holdfast.v1.WorkResponse
	87, // 113: holdfast.v1.Holdfast.ReportLeases:output_type -> holdfast.v1.ReportLeasesResponse
	76, // [76:114] is the sub-list for method output_type
	38, // [38:76] is the sub-list for method input_type
	38, // [38:38] is the sub-list for extension type_name
	38, // [38:38] is the sub-list for extension extendee
	0,  // [0:38] is the sub-list for field type_name
}

func init() { file_holdfast_v1_holdfast_proto_init() }
func file_holdfast_v1_holdfast_proto_init() {
	if File_holdfast_v1_holdfast_proto != nil {
		return
	}
	file_holdfast_v1_enqueue_proto_init()
	file_holdfast_v1_job_proto_init()
	file_holdfast_v1_queue_proto_init()
	file_holdfast_v1_settle_proto_init()
	file_holdfast_v1_work_proto_init()
	file_holdfast_v1_holdfast_proto_msgTypes[7].OneofWrappers = []any{
		(*PeekRequest_JobId)(nil),
		(*PeekRequest_Next)(nil),
		(*PeekRequest_Key)(nil),
	}
	type x struct{}
	out := protoimpl.TypeBuilder{
		File: protoimpl.DescBuilder{
			GoPackagePath: reflect.TypeOf(x{}).PkgPath(),
			RawDescriptor: unsafe.Slice(unsafe.StringData(file_holdfast_v1_holdfast_proto_rawDesc), len(file_holdfast_v1_holdfast_proto_rawDesc)),
			NumEnums:      2,
			NumMessages:   32,
			NumExtensions: 0,
			NumServices:   1,
		},
		GoTypes:           file_holdfast_v1_holdfast_proto_goTypes,
		DependencyIndexes: file_holdfast_v1_holdfast_proto_depIdxs,
		EnumInfos:         file_holdfast_v1_holdfast_proto_enumTypes,
		MessageInfos:      file_holdfast_v1_holdfast_proto_msgTypes,
	}.Build()
	File_holdfast_v1_holdfast_proto = out.File
	file_holdfast_v1_holdfast_proto_goTypes = nil
	file_holdfast_v1_holdfast_proto_depIdxs = nil
}
