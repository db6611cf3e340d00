package holdfast_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"weak"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/api/pushv1"
	"holdfast.example/holdfast/holdfasttest"
)

var errNoRoute = status.Error(codes.Unimplemented, "") // As from Envoy.

func fromNode(code codes.Code, reason string) error {
	return errorOf(withDetails(0, &holdfast.Error{Code: code, Reason: reason}))
}

// A guard sees each call before the node does. Its error is the proxy's own response.
type guard func(ctx context.Context, method string) error

// guarded returns the fixture with a client that knows several addresses of a proxy, and its log.
func (f fixture) guarded(addresses int, check guard) (fixture, *logBuffer) {
	direct := f.hf
	forward := func(_ any, client grpc.ServerStream) error {
		method, _ := grpc.MethodFromServerStream(client)
		if err := check(client.Context(), path.Base(method)); err != nil {
			return err
		}
		both := &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}
		node, err := direct.NewStream(client.Context(), both, method)
		if err != nil {
			return err
		}
		go func() { _, _ = copyMessages(client.RecvMsg, node.SendMsg), node.CloseSend() }()
		return copyMessages(node.RecvMsg, client.SendMsg)
	}
	server, log := grpc.NewServer(grpc.UnknownServiceHandler(forward)), &logBuffer{}
	var endpoints []string
	for range addresses {
		endpoints = append(endpoints, serveLocally(f, server))
	}
	f.hf = holdfast.MustConnect(strings.Join(endpoints, ","),
		holdfast.WithTimeout(patience), holdfast.WithLogger(log.logger()))
	f.Cleanup(func() { f.hf.Close() })
	return f, log
}

func copyMessages(receive, send func(any) error) (err error) {
	for err == nil {
		var message emptypb.Empty
		if err = receive(&message); err == nil {
			err = send(&message)
		}
	}
	if err == io.EOF {
		return nil
	}
	return err
}

func succeedAtOnce(context.Context, *intJob) error { return nil }

// onLog calls a function for each line.
type onLog func()

func (notify onLog) Write(line []byte) (int, error) {
	notify()
	return len(line), nil
}

func TestWrongAddressIsNamed(t *testing.T) {
	t.Parallel()
	for _, code := range []int{0, 200, 301, 400, 401, 403, 404, 413, 429, 503} {
		server := httptest.NewUnstartedServer(
			http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(max(code, 200))
				fmt.Fprint(w, "<html>a page</html>")
			}))
		want := "not HTTP/2"
		if code != 0 {
			want, server.Config.Protocols = fmt.Sprint("HTTP ", code), &http.Protocols{}
			server.Config.Protocols.SetUnencryptedHTTP2(true)
		}
		server.Start()
		defer server.Close()
		ctx, cancel := context.WithCancel(t.Context())
		address, log := server.Listener.Addr().String(), slog.NewTextHandler(onLog(cancel), nil)
		hf := holdfast.MustConnect(address, holdfast.WithLogger(slog.New(log)))
		defer hf.Close()
		_, err := hf.Enqueue(ctx, "q", 1, holdfast.Group("g"))
		is(t, err, context.Canceled, address+" responded, but not as Holdfast ("+want+")")
		equal(t, status.Code(err), codes.Unavailable)
	}
}

func TestWorkerOutlastsForeignStatusesOfEachMethod(t *testing.T) {
	f := start(t)
	var mu sync.Mutex
	tries := map[string]codes.Code{}
	behind, log := f.guarded(1, func(_ context.Context, method string) error {
		mu.Lock()
		defer mu.Unlock()
		if tries[method]++; tries[method] > codes.Unauthenticated {
			return nil
		}
		return status.Error(tries[method], "")
	})
	f.add(0)
	f.add(1)
	options := holdfast.WorkerOptions{MaxAttempts: 1}
	worker := behind.work(options, func(ctx context.Context, job *intJob) error {
		if job.Data == 1 {
			return errBadRow
		}
		return job.FollowUp(ctx, "next", 1)
	})
	f.await(func() bool { return len(worker.Status().Outcomes) >= 2 })
	equal(t, worker.Status().Outcomes, outcomes{holdfast.Done: 1, holdfast.Buried: 1})
	equal(t, log.count("not as Holdfast"), 1)
}

func TestConnectionWithOnlyForeignStatusesIsReplaced(t *testing.T) {
	var first atomic.Value
	f, _ := start(t).guarded(1, func(ctx context.Context, _ string) error {
		from, _ := peer.FromContext(ctx)
		if first.CompareAndSwap(nil, from.Addr.String()); first.Load() == from.Addr.String() {
			return errNoRoute
		}
		return nil
	})
	f.add(1)
	equal(t, f.queue().Counts.Ready, 1)
}

func TestMissingRouteIsRetriedForTheCheckAndTheCall(t *testing.T) {
	f := start(t)
	id := f.add(1)
	var checks, calls atomic.Int32
	behind, _ := f.guarded(1, func(_ context.Context, method string) error {
		if method == "GetNodeInfo" && checks.Add(1) <= 3 || method == "ListSteps" && calls.Add(1) <= 3 {
			return errNoRoute
		}
		return nil
	})
	is(t, errorOf(behind.hf.ListSteps(f.ctx, id)), nil)
	equal(t, []int32{checks.Load(), calls.Load()}, []int32{4, 4})
}

func TestHarmfulCallIsRepeatedOnlyAfterAFailedCheck(t *testing.T) {
	var checks, calls atomic.Int32
	f, _ := start(t).guarded(1, func(_ context.Context, method string) error {
		if method != "GetNodeInfo" {
			calls.Add(1)
		} else if checks.Add(1) > 1 {
			return nil
		}
		return errNoRoute
	})
	_, err := f.hf.Push().RotatePushSecret(f.ctx, &pushv1.RotatePushSecretRequest{})
	is(t, err, holdfast.ErrOutcomeUnknown)
	equal(t, calls.Load(), 1)
}

func TestRejectedWorkerLogsItsEnd(t *testing.T) {
	f, log := start(t).guarded(1, func(context.Context, string) error {
		return fromNode(codes.Unauthenticated, "NOT_AUTHENTICATED")
	})
	worker := f.worker(holdfast.WorkerOptions{}, succeedAtOnce)
	is(t, worker.Run(f.ctx), holdfast.ErrDenied)
	equal(t, log.count("the worker has failed"), 1)
	equal(t, worker.Status().Node, "")
}

func TestStreamStaysWhileNoNodeRespondsInTime(t *testing.T) {
	var streams, probes atomic.Int32
	f, _ := start(t).guarded(2, func(ctx context.Context, method string) error {
		if method == "Work" {
			streams.Add(1)
		} else if method == "GetNodeInfo" && streams.Load() > 0 {
			probes.Add(1)
			<-ctx.Done()
		}
		return nil
	})
	f.work(holdfast.WorkerOptions{}, succeedAtOnce)
	f.await(func() bool { return probes.Load() >= 3 })
	equal(t, streams.Load(), 1)
}

func TestLateResponseToARenewalCounts(t *testing.T) {
	var touches atomic.Int32
	second, ended := make(chan struct{}), make(chan error, 1)
	f, _ := start(t).guarded(2, func(ctx context.Context, method string) error {
		if method != "Touch" {
			return nil
		}
		switch touches.Add(1) {
		case 1:
			<-second
		case 2:
			close(second)
			<-ctx.Done()
			ended <- ctx.Err()
		default:
			<-ctx.Done()
		}
		return nil
	})
	request := &pb.PeekRequest{
		Target: &pb.PeekRequest_JobId{JobId: f.add(1, holdfast.Lease(18*time.Second))},
	}
	expiry := func() time.Time {
		return must(f.hf.API().Peek(f.ctx, request)).Job.LeaseExpireTime.AsTime()
	}
	f.work(holdfast.WorkerOptions{}, func(context.Context, *intJob) error {
		first := expiry()
		is(t, <-ended, context.Canceled) // Only the first attempt reaches the node.
		equal(t, expiry().Sub(first) > time.Second, true)
		return nil
	})
	f.await(func() bool { return f.queue().Counts.TotalDeleted == 1 })
}

func TestCallsWithoutARetryPolicyToRead(t *testing.T) {
	calls := func(s *scene, response error) *logBuffer {
		s.configure(&pb.Queue{RetryPolicy: oneAttempt})
		s.fill(3)
		var log *logBuffer
		s.fixture, log = s.guarded(1, func(_ context.Context, method string) error {
			if method == "GetQueue" {
				return response
			}
			return nil
		})
		equal(s, s.work(3, 3, rejectOne(errBadRow)), outcomes{holdfast.Done: 2, holdfast.Failed: 1})
		return log
	}
	runScenes(t, map[string]func(*scene){
		"no_permission": func(s *scene) {
			log := calls(s, fromNode(codes.PermissionDenied, "NOT_PERMITTED"))
			equal(s, s.seen(), [][]int{{0, 1, 2}, {0}, {1}, {2}})
			equal(s, log.count("[bulk_attempts_unknown]"), 1)
		},
		"foreign_status": func(s *scene) {
			log := calls(s, status.Error(codes.PermissionDenied, "RBAC: access denied"))
			equal(s, s.seen(), [][]int{{0}, {1}, {2}})
			equal(s, log.count("[bulk_"), 0)
		},
	})
}

type largeError [1 << 20]byte

func (*largeError) Error() string { return "large" }

func TestErrorIsFreedWhileItsSettlementWaits(t *testing.T) {
	proceed, errs := make(chan struct{}), make(chan weak.Pointer[largeError], 2)
	f, _ := start(t).guarded(1, func(_ context.Context, method string) error {
		if method == "Release" {
			<-proceed
		}
		return nil
	})
	defer close(proceed)
	fail := func() error {
		err := &largeError{}
		errs <- weak.Make(err)
		return err
	}
	f.add(1, holdfast.Lease(time.Hour))
	must(f.hf.Enqueue(f.ctx, "many", 1, holdfast.Lease(time.Hour)))
	single := func(context.Context, *intJob) error { return fail() }
	worker := f.worker(holdfast.WorkerOptions{}, single)
	holdfast.HandleJobs(worker, "many", nil, func(_ context.Context, jobs []*intJob) error {
		jobs[0].Fail(fail())
		return nil
	})
	holdfasttest.Work(t, worker)
	one, other := <-errs, <-errs
	f.await(func() bool {
		runtime.GC()
		return one.Value() == nil && other.Value() == nil
	})
	equal(t, worker.Status().Outcomes, outcomes{})
}
