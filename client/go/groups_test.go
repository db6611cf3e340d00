package holdfast_test

import (
	"errors"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"holdfast.example/holdfast"
	pb "holdfast.example/holdfast/api/holdfastv1"
)

func TestGroupOverridesChangeOneAtATime(t *testing.T) {
	f := start(t)
	f.configure(&pb.Queue{GroupMaxReserved: 1})
	must(f.hf.EnqueueMany(f.ctx, "q", holdfast.Items(1, 2, 3, 4, 5), holdfast.Group("paid")))
	f.add(6, holdfast.Group("free"), holdfast.Delay(time.Hour))
	update := func(options ...holdfast.GroupOption) *pb.GroupOverrides {
		return must(f.hf.UpdateGroup(f.ctx, "q", "paid", options...)).Overrides
	}
	reserve := func() int {
		request := &pb.ReserveRequest{Queues: []string{"q"}, MaxJobs: 10}
		return len(must(f.hf.API().Reserve(f.ctx, request)).Jobs)
	}

	update(holdfast.GroupMaxReserved(3))
	got := update(holdfast.GroupMaxRate(holdfast.Rate{Jobs: 50, Period: time.Minute, Burst: 9}))
	equal(t, got.GetMaxReserved(), 3)
	equal(t, []uint32{got.MaxRate.Jobs, got.MaxRate.Burst}, []uint32{50, 9})
	equal(t, got.MaxRate.Period.AsDuration(), time.Minute)

	equal(t, must(f.hf.PauseGroup(f.ctx, "q", "paid")).Wait, pb.GroupWait_GROUP_WAIT_PAUSED)
	equal(t, reserve(), 0)
	var names []string
	for group, err := range f.hf.Groups(f.ctx, "q", holdfast.GroupFilter{OnlyOverridden: true}) {
		names = append(names, must(group, err).Name)
	}
	equal(t, names, []string{"paid"})
	equal(t, f.queue().Counts.PausedGroups, 1)
	equal(t, must(f.hf.ResumeGroup(f.ctx, "q", "paid")).Overrides.GetMaxReserved(), 3)
	equal(t, reserve(), 3)

	got = update(holdfast.GroupMaxReserved(holdfast.Unlimited),
		holdfast.GroupMaxRate(holdfast.Rate{Jobs: holdfast.Unlimited}))
	equal(t, got.MaxReserved, proto.Uint64(0))
	equal(t, got.MaxRate != nil && got.MaxRate.Jobs == 0, true)
	equal(t, reserve(), 2)
	equal(t, update(holdfast.GroupMaxReserved(holdfast.Inherit),
		holdfast.GroupMaxRate(holdfast.Rate{Jobs: holdfast.Inherit})), nil)

	equal(t, update(holdfast.GroupMaxJobs(5)).GetMaxJobs(), 5)
	_, err := f.hf.Enqueue(f.ctx, "q", 7, holdfast.Group("paid"))
	equal(t, errors.Is(err, holdfast.ErrQueueFull), true)
	equal(t, update(holdfast.GroupMaxJobs(holdfast.Inherit)), nil)

	for field, option := range map[string]holdfast.GroupOption{
		"options":      nil,
		"max_reserved": holdfast.GroupMaxReserved(-1),
		"max_rate":     holdfast.GroupMaxRate(holdfast.Rate{Jobs: 1, Burst: -1}),
	} {
		_, err := f.hf.UpdateGroup(f.ctx, "q", "paid", option)
		is(t, err, holdfast.ErrInvalid, field)
	}
}
