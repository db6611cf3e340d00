package holdfast_test

import (
	"errors"
	"testing"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
)

func reasonOf(err error) string {
	if failure, ok := errors.AsType[*holdfast.Error](err); ok {
		return failure.Reason
	}
	return ""
}

func TestBatchAdoptsDuplicates(t *testing.T) {
	f := start(t)
	key := holdfast.DedupKey("k")
	id := f.add(1, key)
	add := func(name string, strict bool) (*holdfast.Batch, error) {
		batch := must(f.hf.OpenBatch(f.ctx, "q", name, holdfast.BatchOptions{Strict: strict}))
		_, err := batch.Add(f.ctx, []holdfast.Item{{Data: 1, Options: jobOptions{key}}, {Data: 2}})
		return batch, err
	}
	members := func(name string) []*pb.Job {
		request := &pb.ListJobsRequest{
			Queue: "q", State: pb.JobState_JOB_STATE_READY, Filter: &pb.JobFilter{Batch: name},
		}
		return must(f.hf.API().ListJobs(f.ctx, request)).Jobs
	}
	equal(t, must(add("plain", false)).Duplicates(), 1)
	equal(t, len(members("plain")), 2)
	equal(t, members("plain")[0].Id, id)

	late, err := add("late", true)
	equal(t, reasonOf(err), "JOB_IN_OTHER_BATCH")
	equal(t, late.Duplicates(), 0)
	is(t, late.Close(f.ctx), holdfast.ErrBatchIncomplete)
}
