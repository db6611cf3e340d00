package holdfast_test

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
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
	dropsKeys  bool   // As version 0.2.0 does.
	beforeWait func() // Runs before the first wait by id, which then fails as in a failover.
	afterLoss  func() // Runs after the first DeleteJobs, whose response is then lost.
	acted      atomic.Bool
}

var errReset = status.Error(codes.Unavailable, "connection reset")

func (*keyProxy) UpdateGroup(context.Context, *pb.UpdateGroupRequest) (*pb.JobGroup, error) {
	return nil, errNoMethod
}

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
	if p.dropsKeys {
		r.Target = nil
	}
	return withDetails(p.node.Peek(ctx, r))
}

func (p *keyProxy) WaitForJob(
	ctx context.Context, r *pb.WaitForJobRequest,
) (*pb.WaitForJobResponse, error) {
	if p.dropsKeys {
		r.Key = nil
	} else if r.JobId != 0 && !p.acted.Swap(true) {
		p.beforeWait()
		return nil, errReset
	}
	return withDetails(p.node.WaitForJob(ctx, r))
}

func (p *keyProxy) DeleteJobs(
	ctx context.Context, r *pb.DeleteJobsRequest,
) (*pb.DeleteJobsResponse, error) {
	if p.dropsKeys {
		r.Key = nil
	}
	response, err := p.node.DeleteJobs(ctx, r)
	if !p.dropsKeys && !p.acted.Swap(true) {
		p.afterLoss()
		return nil, errReset
	}
	return withDetails(response, err)
}

func (s *scene) behind(proxy *keyProxy) *holdfast.Client {
	proxy.node = s.hf.API()
	missing := grpc.UnknownServiceHandler(func(any, grpc.ServerStream) error { return errNoMethod })
	server, listener := grpc.NewServer(missing), must(net.Listen("tcp", "127.0.0.1:0"))
	pb.RegisterHoldfastServer(server, proxy)
	go server.Serve(listener)
	client := holdfast.MustConnect(listener.Addr().String(), holdfast.WithTimeout(patience))
	s.Cleanup(func() { client.Close(); server.Stop() })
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

func TestOldNodeIsNamedAsTooOld(t *testing.T) {
	s := &scene{fixture: start(t)}
	old := s.behind(&keyProxy{dropsKeys: true})
	refused := func(_ any, err error) {
		t.Helper()
		failure, _ := errors.AsType[*holdfast.Error](err)
		if failure == nil || failure.Reason != "SERVER_TOO_OLD" || failure.OutcomeUnknown {
			t.Errorf("got %v", err)
		}
	}
	refused(old.GetJobByKey(s.ctx, "q", "k"))
	refused(holdfast.WaitByKey[int](s.ctx, old, "q", "k", nil))
	refused(nil, old.CancelJobByKey(s.ctx, "q", "k"))
	refused(old.PauseGroup(s.ctx, "q", "g"))
	refused(old.Subscribe(s.ctx, "q", holdfast.Subscriber{Queue: "billing"}))
	refused(old.Unsubscribe(s.ctx, "q", "billing"))
}
