package holdfast_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
)

func (f fixture) reserve() *holdfast.ReservedJob {
	return must(f.hf.Reserve(f.ctx, &holdfast.ReserveOptions{Wait: patience}, "q"))[0]
}

// through returns a client whose unary calls pass a proxy. When the node has executed a call, an
// error from after replaces its response.
func (f fixture) through(after func(method string) error) *holdfast.Client {
	forward := func(_ any, stream grpc.ServerStream) error {
		method, _ := grpc.MethodFromServerStream(stream)
		var request, response emptypb.Empty // They keep all fields as unknown ones.
		if err := stream.RecvMsg(&request); err != nil {
			return err
		}
		if err := f.hf.Invoke(stream.Context(), method, &request, &response); err != nil {
			return errorOf(withDetails(0, err))
		}
		if err := after(method); err != nil {
			return err
		}
		return stream.SendMsg(&response)
	}
	endpoint := serveLocally(f, grpc.NewServer(grpc.UnknownServiceHandler(forward)))
	client := holdfast.MustConnect(endpoint, holdfast.WithTimeout(patience))
	f.Cleanup(func() { client.Close() })
	return client
}

// losingFirst returns a client that loses the first response to one method, and then calls onLoss.
func (f fixture) losingFirst(method string, onLoss func()) *holdfast.Client {
	var lost atomic.Bool
	f.Cleanup(func() { equal(f, lost.Load(), true) })
	return f.through(func(called string) error {
		if !strings.HasSuffix(called, "/"+method) || lost.Swap(true) {
			return nil
		}
		onLoss()
		return status.Error(codes.Unavailable, "connection reset")
	})
}

func TestReservedJobIsTouchedReleasedAndFailed(t *testing.T) {
	f := start(t)
	id := f.add(1)
	is(t, errorOf(f.hf.Reserve(f.ctx, &holdfast.ReserveOptions{Lease: 60}, "q")), holdfast.ErrInvalid)
	job := f.reserve()
	is(t, job.Touch(f.ctx, 2*time.Hour), nil)
	equal(t, time.Until(must(f.hf.GetJob(f.ctx, id)).LeaseExpiresAt) > time.Hour, true)
	is(t, job.Delete(f.ctx, make(chan int)), holdfast.ErrInvalid, "result")
	is(t, job.Release(f.ctx, time.Hour), nil)
	is(t, job.Delete(f.ctx, nil), holdfast.ErrLeaseLost)
	equal(t, f.info().Delayed, 1)

	is(t, f.hf.KickJob(f.ctx, id), nil)
	job = f.reserve()
	equal(t, []any{job.Failures, job.Token}, []any{0, uint64(2)})
	is(t, job.Fail(f.ctx, errors.New("jam")), nil)
	failed := must(f.hf.GetJob(f.ctx, id))
	equal(t, []any{failed.Failures, failed.FailureRecords[0].Message}, []any{1, "jam"})
}

func TestTouchReportsACancelledJob(t *testing.T) {
	f := start(t)
	f.configure(&pb.Queue{CancelMode: pb.CancelMode_CANCEL_MODE_WAIT})
	f.add(1)
	job := f.reserve()
	is(t, f.hf.CancelJob(f.ctx, job.ID), nil)
	is(t, job.Touch(f.ctx, 0), holdfast.ErrJobCancelled)
}

func TestLostResponsesReserveAndSettleOnce(t *testing.T) {
	f := start(t)
	f.addCopies(3)
	jobs := must(f.losingFirst("Reserve", func() {}).Reserve(f.ctx, nil, "q"))
	equal(t, []int{len(jobs), f.info().Reserved}, []int{1, 1})
	jobs = must(f.losingFirst("Delete", func() {}).Reserve(f.ctx, nil, "q"))
	is(t, jobs[0].Delete(f.ctx, nil), nil)
	equal(t, f.info().TotalDeleted, 1)
}

func TestReserveStartsOverIfItsLostJobsAreGone(t *testing.T) {
	f := start(t)
	first, second := f.add(1), f.add(2)
	client := f.losingFirst("Reserve", func() { is(t, f.hf.CancelJob(f.ctx, first), nil) })
	equal(t, must(client.Reserve(f.ctx, nil, "q"))[0].ID, second)
}

func TestCancelledReserveGivesBackWhatItDidNotReceive(t *testing.T) {
	f := start(t)
	id := f.add(1, holdfast.Lease(time.Hour))
	ctx, cancel := context.WithCancel(f.ctx)
	is(t, errorOf(f.losingFirst("Reserve", cancel).Reserve(ctx, nil, "q")), context.Canceled)
	job := f.reserve()
	equal(t, []any{job.ID, job.Attempts}, []any{id, 1})
}
