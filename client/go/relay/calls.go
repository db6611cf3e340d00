package relay

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/durationpb"

	"holdfast.example/holdfast"
	"holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/warnings"
)

const (
	callTimeout = 5 * time.Second
	// In a slow cluster, only a longer call can get the outcome of one that has timed out.
	slowCallTimeout = 30 * time.Second
)

// patienceFor is how long a call may take before other relays take its claim over.
func patienceFor(rows []row) time.Duration {
	if len(rows) == 0 {
		return callTimeout
	}
	return callTimeout + time.Duration(rows[0].Size>>20)*time.Second
}

func (r *relay) enqueue(
	ctx context.Context, c claim, rows []row,
) ([]*holdfastv1.EnqueueResult, error) {
	begin, patience := time.Now(), patienceFor(rows)
	if r.isSlow.Load() {
		patience = max(patience, slowCallTimeout)
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	request := &holdfastv1.EnqueueRequest{
		Queue:             c.Queue,
		RequestId:         c.Series,
		RequestSequence:   uint64(c.Sequence),
		RequestIdLifetime: durationpb.New(seriesLifetime),
	}
	var expected []string
	if slices.ContainsFunc(rows, row.hasExpired) { // Its delay is not the user's. See row.spec.
		expected = append(expected, warnings.DelayBeyondTtl.Code)
	}
	for _, row := range rows {
		request.Jobs = append(request.Jobs, row.spec())
	}
	// The rows are committed, so it is too late to reject them for a warning.
	response, err := r.jobs.Enqueue(warnings.Tolerate(ctx, expected...), request)
	if len(rows) == 0 || err == nil {
		r.isSlow.Store(time.Since(begin) > callTimeout/2 &&
			(err == nil || detailsOf(err).Code == codes.DeadlineExceeded))
	}
	return response.GetResults(), err
}

// send makes the call of a claim that this relay has opened. After an error, the claim stays open.
func (r *relay) send(ctx context.Context, c claim, rows []row) (outcome, error) {
	results, err := r.enqueue(ctx, c, rows)
	if err != nil {
		// Even a refusal says nothing about an earlier attempt, which may still be in flight.
		o, err := r.resolve(ctx, c, err)
		checkTokenCapacity(c.Queue, rows, &o)
		return o, err
	}
	o := executed(c, results)
	if o.finished() == 0 &&
		detailsOf(holdfast.ErrorOf(results[0].Error)).Reason == "QUEUE_FULL_BYTES" {
		r.checkQueueCapacity(ctx, c.Queue, rows[0], &o)
	}
	return o, nil
}

// resolve makes the outcome of an open claim final, with a call without jobs. cause is the error of
// the call with jobs, if this relay made it. After an error, the claim stays open.
func (r *relay) resolve(ctx context.Context, c claim, cause error) (outcome, error) {
	results, err := r.enqueue(ctx, c, nil)
	switch details := detailsOf(err); {
	case len(results) > 0:
		return executed(c, results), nil
	case err == nil && c.Expired:
		return unknown(c, "its claim is too old for the cluster to remember"), nil
	case err == nil:
		return notExecuted(c, cause), nil
	case details.Reason == "TOO_MANY_QUEUES": // the remembered answer
		return notExecuted(c, err), nil
	case details.Reason == "OUTCOME_FORGOTTEN":
		// Usually another relay has moved on, and then settle ignores this outcome.
		return unknown(c, "the database was restored or copied during its call"), nil
	case details.Field == "queue":
		var o outcome
		o.refuse(describe(err), c.RowIDs...)
		return o, nil
	}
	return outcome{}, err
}
