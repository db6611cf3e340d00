package relay

import (
	"math"
	"strings"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"holdfast.example/holdfast/api/holdfastv1"
)

// row is a waiting row of the outbox table. Times are in seconds.
type row struct {
	ID, Mark, Size                        int64
	InsertedAt, Age                       float64
	Late                                  bool // the scan of its pass did not see it
	Body                                  []byte
	Attributes                            map[string]string
	Group, DedupKey, DedupScope, OnRepeat string
	Priority                              *uint32
	RunAt, Delay, Lease, TTL              *float64
	DedupWindow, MaxDelay, KeepFinished   *float64
}

// spec returns the row's job. It passes values that are out of range on, for the cluster to refuse.
func (r row) spec() *holdfastv1.JobSpec {
	const shortestTTL = 0.001
	scope := holdfastv1.DedupScope_value["DEDUP_SCOPE_"+strings.ToUpper(r.DedupScope)]
	onRepeat := holdfastv1.OnRepeat_value["ON_REPEAT_"+strings.ToUpper(r.OnRepeat)]
	spec := &holdfastv1.JobSpec{
		Body:         r.Body,
		Priority:     r.Priority,
		Delay:        toDuration(r.remaining(r.Delay, 0)),
		Lease:        toDuration(r.Lease),
		Ttl:          toDuration(r.remaining(r.TTL, shortestTTL)),
		Attributes:   r.Attributes,
		Group:        r.Group,
		DedupKey:     r.DedupKey,
		DedupWindow:  toDuration(r.DedupWindow),
		DedupScope:   holdfastv1.DedupScope(scope),
		OnRepeat:     holdfastv1.OnRepeat(onRepeat),
		MaxDelay:     toDuration(r.MaxDelay),
		KeepFinished: toDuration(r.KeepFinished),
	}
	if r.hasExpired() {
		// The delay keeps a waiting worker from getting the job before the queue expires it.
		spec.Delay, spec.MaxDelay = &durationpb.Duration{Seconds: 60}, nil
		// With its key, it would absorb or replace a job that is still meant to run.
		spec.DedupKey, spec.DedupWindow, spec.DedupScope, spec.OnRepeat = "", nil, 0, 0
	} else if r.RunAt != nil {
		at := toDuration(new(max(*r.RunAt, 0)))
		spec.RunAt = &timestamppb.Timestamp{Seconds: at.Seconds, Nanos: at.Nanos}
	}
	return spec
}

func (r row) hasExpired() bool { return r.TTL != nil && *r.TTL > 0 && *r.TTL <= r.Age }

// remaining counts a span from the row's insert.
func (r row) remaining(span *float64, least float64) *float64 {
	if span == nil || *span <= least {
		return span
	}
	return new(max(*span-max(r.Age, 0), least))
}

func toDuration(seconds *float64) *durationpb.Duration {
	if seconds == nil {
		return nil
	}
	const bound = 1e11 // beyond every limit of the cluster, and within those of protobuf
	micros := int64(math.Round(max(-bound, min(*seconds, bound)) * 1e6))
	return &durationpb.Duration{Seconds: micros / 1e6, Nanos: int32(micros%1e6) * 1000}
}
