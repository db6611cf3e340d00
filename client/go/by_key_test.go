package holdfast_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/holdfasttest"
)

// keyProxy passes calls to a real node, and lets a test act between them.
type keyProxy struct {
	pb.UnimplementedHoldfastServer
	node       pb.HoldfastClient
	beforeWait func() // Runs before the first wait by id, which then fails as in a failover.
	afterLoss  func() // Runs after the first DeleteJobs, whose response is then lost.
	acted      atomic.Bool
}

var errReset = status.Error(codes.Unavailable, "connection reset")

// withDetails undoes the client's conversion, so that the reason passes the proxy.
func withDetails[T any](response T, err error) (T, error) {
	if failure, ok := errors.AsType[*holdfast.Error](err); ok {
		err = must(failure.GRPCStatus().WithDetails(&errdetails.ErrorInfo{
			Domain: "holdfast", Reason: failure.Reason, Metadata: map[string]string{"field": failure.Field},
		})).Err()
	}
	return response, err
}

func (p *keyProxy) Peek(ctx context.Context, r *pb.PeekRequest) (*pb.PeekResponse, error) {
	return withDetails(p.node.Peek(ctx, r))
}

func (p *keyProxy) WaitForJob(
	ctx context.Context, r *pb.WaitForJobRequest,
) (*pb.WaitForJobResponse, error) {
	if r.JobId != 0 && !p.acted.Swap(true) {
		p.beforeWait()
		return nil, errReset
	}
	return withDetails(p.node.WaitForJob(ctx, r))
}

func (p *keyProxy) DeleteJobs(
	ctx context.Context, r *pb.DeleteJobsRequest,
) (*pb.DeleteJobsResponse, error) {
	response, err := p.node.DeleteJobs(ctx, r)
	if !p.acted.Swap(true) {
		p.afterLoss()
		return nil, errReset
	}
	return withDetails(response, err)
}

func (s *scene) behind(proxy *keyProxy) *holdfast.Client {
	proxy.node = s.hf.API()
	client := holdfast.MustConnect(serveAsNode(s, proxy), holdfast.WithTimeout(patience))
	s.Cleanup(func() { client.Close() })
	return client
}

func (s *scene) addKeyed(data int, options ...holdfast.JobOption) uint64 {
	options = append(options, holdfast.DedupKey("invoice-17"), holdfast.DedupUntilDone())
	return must(s.hf.Enqueue(s.ctx, s.name, data, options...)).ID
}

// serve runs a worker whose results are the jobs' data.
func (s *scene) serve(before func(*intJob)) {
	worker := holdfast.NewWorker(s.hf, nil)
	holdfast.Handle(worker, s.name, func(_ context.Context, job *intJob) error {
		before(job)
		job.SetResult(job.Data)
		return nil
	})
	holdfasttest.Work(s, worker)
}

func TestJobIsFoundByItsKey(t *testing.T) {
	const key = "invoice-17"
	keep := holdfast.KeepFinished(time.Hour)
	runScenes(t, map[string]func(*scene){
		"find_and_cancel": func(s *scene) {
			id := s.addKeyed(1)
			equal(s, must(s.hf.GetJobByKey(s.ctx, s.name, key)).Id, id)
			is(s, s.hf.CancelJobByKey(s.ctx, s.name, key), nil)
			is(s, s.hf.CancelJobByKey(s.ctx, s.name, key), holdfast.ErrNotFound)
			_, err := s.hf.GetJobByKey(s.ctx, s.name, key)
			is(s, err, holdfast.ErrNotFound)
			_, err = holdfast.WaitByKey[int](s.ctx, s.hf, s.name, key, nil)
			is(s, err, holdfast.ErrNotFound, `"invoice-17"`, "remembers the key")
			is(s, s.hf.CancelJobByKey(s.ctx, s.name, ""), holdfast.ErrInvalid, "dedup_key")
		},
		"wait_with_progress": func(s *scene) {
			s.addKeyed(7, keep)
			seen, see := context.WithCancel(s.ctx)
			defer see()
			s.serve(func(job *intJob) { job.Progress(0.5, "half"); <-seen.Done() })
			equal(s, must(holdfast.WaitByKey[int](s.ctx, s.hf, s.name, key, func(p holdfast.Progress) {
				equal(s, p, holdfast.Progress{Fraction: 0.5, Text: "half"})
				see()
			})), 7)
		},
		"wait_outlasts_the_key": func(s *scene) {
			id := s.addKeyed(7, keep)
			client := s.behind(&keyProxy{beforeWait: func() {
				s.serve(func(*intJob) {})
				must(holdfast.Wait[int](s.ctx, s.hf, id, nil))
			}})
			equal(s, must(holdfast.WaitByKey[int](s.ctx, client, s.name, key, nil)), 7)
		},
		"wait_follows_a_replacement_without_a_record": func(s *scene) {
			s.addKeyed(1)
			seen, see := context.WithCancel(s.ctx)
			defer see()
			client := s.behind(&keyProxy{beforeWait: func() {
				s.addKeyed(2, holdfast.Replace(), keep)
				s.serve(func(job *intJob) { job.Progress(0, "started"); <-seen.Done() })
			}})
			onProgress := func(holdfast.Progress) { see() }
			equal(s, must(holdfast.WaitByKey[int](s.ctx, client, s.name, key, onProgress)), 2)
		},
		"repeated_cancel_spares_a_later_job": func(s *scene) {
			s.addKeyed(1)
			client := s.behind(&keyProxy{afterLoss: func() { s.addKeyed(2) }})
			is(s, client.CancelJobByKey(s.ctx, s.name, key), nil)
			equal(s, string(must(s.hf.GetJobByKey(s.ctx, s.name, key)).Body), "2")
		},
	})
}
