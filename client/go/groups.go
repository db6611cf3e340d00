package holdfast

import (
	"cmp"
	"context"
	"iter"
	"math"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/warnings"
)

// Special numbers of jobs for [GroupMaxReserved], [GroupMaxJobs] and [GroupMaxRate].
const (
	// Unlimited exempts the group from its queue's limit.
	Unlimited = math.MinInt32 + 1
	// Inherit removes the group's override, so that its queue's limit applies again.
	Inherit = math.MinInt32
)

// Rate limits hand-outs, including retries.
type Rate struct {
	Jobs   int           // Per period. Up to 1,000,000, or Unlimited or Inherit.
	Period time.Duration // From 1 s to 1 day. 0: 1 s.
	Burst  int           // How many jobs may start at once after a quiet time. 0: 1.
}

// A GroupOption changes one override of a group. An invalid value fails the call with [ErrInvalid].
type GroupOption func(*groupChange) error

type groupChange struct {
	overrides pb.GroupOverrides
	mask      fieldmaskpb.FieldMask

	zeroReserved, zeroJobs, zeroRate *warning
}

// GroupMaxReserved sets how many of the group's jobs may be reserved at once, in place of the
// queue's group_max_reserved. It also takes [Unlimited] or [Inherit].
func GroupMaxReserved(jobs int) GroupOption {
	return func(g *groupChange) error {
		g.zeroReserved = zeroLimit("GroupMaxReserved", jobs)
		return g.setCount("max_reserved", &g.overrides.MaxReserved, jobs)
	}
}

// GroupMaxJobs sets how many jobs the group may have, in place of the queue's group_max_jobs. It
// also takes [Unlimited] or [Inherit].
func GroupMaxJobs(jobs int) GroupOption {
	return func(g *groupChange) error {
		g.zeroJobs = zeroLimit("GroupMaxJobs", jobs)
		return g.setCount("max_jobs", &g.overrides.MaxJobs, jobs)
	}
}

func (g *groupChange) setCount(path string, field **uint64, jobs int) error {
	*field, g.mask.Paths = nil, append(g.mask.Paths, path)
	if jobs >= 0 || jobs == Unlimited {
		*field = proto.Uint64(uint64(max(jobs, 0)))
	} else if jobs != Inherit {
		return invalid(path, "is %d, but must be positive, Unlimited or Inherit", jobs)
	}
	return nil
}

// GroupMaxRate sets the group's rate, in place of the queue's group_max_rate. Its Jobs may also be
// [Unlimited] or [Inherit].
func GroupMaxRate(rate Rate) GroupOption {
	return func(g *groupChange) error {
		g.overrides.MaxRate, g.mask.Paths = nil, append(g.mask.Paths, "max_rate")
		g.zeroRate = zeroLimit("GroupMaxRate", rate.Jobs)
		switch {
		case rate.Jobs == Inherit:
		case rate.Jobs == Unlimited:
			g.overrides.MaxRate = &pb.RateLimit{}
		case min(rate.Jobs, rate.Burst) < 0 || max(rate.Jobs, rate.Burst) > math.MaxInt32:
			return invalid("max_rate", "has a number that is negative or too large: %+v", rate)
		default:
			g.overrides.MaxRate = &pb.RateLimit{
				Jobs: uint32(rate.Jobs), Period: optionalDuration(rate.Period), Burst: uint32(rate.Burst),
			}
		}
		return nil
	}
}

func zeroLimit(option string, jobs int) *warning {
	if jobs != 0 {
		return nil
	}
	return newWarning(warnings.ZeroIsUnlimited, "%s got 0, rather than holdfast.Unlimited.", option)
}

const readZerosMax = 10_000

type groupLimit struct{ queue, group, name string }

// readZeros holds the limits that the program has read as 0, and may send back without a warning.
// It starts over when it is full.
type readZeros struct {
	mu     sync.Mutex
	limits map[groupLimit]bool
}

// note returns its group, which may be nil.
func (z *readZeros) note(queue string, group *pb.JobGroup) *pb.JobGroup {
	own := group.GetOverrides()
	if own == nil {
		return group
	}
	z.mu.Lock()
	defer z.mu.Unlock()
	if z.limits == nil || len(z.limits) >= readZerosMax {
		z.limits = map[groupLimit]bool{}
	}
	if own.MaxReserved != nil && *own.MaxReserved == 0 {
		z.limits[groupLimit{queue, group.Name, "max_reserved"}] = true
	}
	if own.MaxJobs != nil && *own.MaxJobs == 0 {
		z.limits[groupLimit{queue, group.Name, "max_jobs"}] = true
	}
	if own.MaxRate != nil && own.MaxRate.Jobs == 0 {
		z.limits[groupLimit{queue, group.Name, "max_rate"}] = true
	}
	return group
}

func (z *readZeros) unlessRead(limit groupLimit, found *warning) *warning {
	z.mu.Lock()
	defer z.mu.Unlock()
	if z.limits[limit] {
		return nil
	}
	return found
}

func groupPaused(paused bool) GroupOption {
	return func(g *groupChange) error {
		g.overrides.Paused, g.mask.Paths = paused, append(g.mask.Paths, "paused")
		return nil
	}
}

// UpdateGroup changes the given overrides of a group, leaves its others as they are, and returns
// the group. The group and its queue need not exist yet. A repeat changes nothing.
//
// It requires the permission manage. Beyond 100,000 groups with overrides in a queue, the error
// has the reason TOO_MANY_OVERRIDES.
func (c *Client) UpdateGroup(
	ctx context.Context, queue, group string, options ...GroupOption,
) (*pb.JobGroup, error) {
	var change groupChange
	for _, option := range options {
		if option == nil {
			continue
		}
		if err := option(&change); err != nil {
			return nil, err
		}
	}
	if change.mask.Normalize(); len(change.mask.Paths) == 0 {
		return nil, invalid("options", "are missing; pass GroupMaxReserved, GroupMaxJobs or GroupMaxRate")
	}
	zero := cmp.Or(
		c.zeros.unlessRead(groupLimit{queue, group, "max_reserved"}, change.zeroReserved),
		c.zeros.unlessRead(groupLimit{queue, group, "max_jobs"}, change.zeroJobs),
		c.zeros.unlessRead(groupLimit{queue, group, "max_rate"}, change.zeroRate))
	if err := c.warnOrReject(ctx, queue, zero); err != nil {
		return nil, err
	}
	updated, err := c.API().UpdateGroup(ctx, &pb.UpdateGroupRequest{
		Queue: queue, Group: group, Overrides: &change.overrides, UpdateMask: &change.mask,
	})
	return c.zeros.note(queue, updated), err
}

// PauseGroup stops the hand-outs of one group until [Client.ResumeGroup]. Its running jobs go on,
// and producers can still enqueue. Otherwise, it is like [Client.UpdateGroup].
func (c *Client) PauseGroup(ctx context.Context, queue, group string) (*pb.JobGroup, error) {
	return c.UpdateGroup(ctx, queue, group, groupPaused(true))
}

// ResumeGroup ends the pause of a group. Its limits stay.
func (c *Client) ResumeGroup(ctx context.Context, queue, group string) (*pb.JobGroup, error) {
	return c.UpdateGroup(ctx, queue, group, groupPaused(false))
}

// GroupFilter selects groups. Its zero value selects all of them.
type GroupFilter struct {
	Name           string // Only the group with this name.
	Prefix         string // Only groups whose names start with this.
	OnlyWaiting    bool   // Only groups that wait, such as for a limit or a pause.
	OnlyOverridden bool   // Only groups with a limit or a pause that is set for them alone.
}

// Groups iterates over a queue's groups in the order of their names. It ends after an error. An
// empty queue name stands for all queues.
func (c *Client) Groups(
	ctx context.Context, queue string, filter GroupFilter,
) iter.Seq2[*pb.JobGroup, error] {
	pages := Pages(ctx, c.API().ListGroups, &pb.ListGroupsRequest{
		Queue: queue, Name: filter.Name, Prefix: filter.Prefix,
		OnlyWaiting: filter.OnlyWaiting, OnlyOverridden: filter.OnlyOverridden,
	})
	noted := func(group *pb.JobGroup) *pb.JobGroup {
		return c.zeros.note(cmp.Or(queue, group.Queue), group)
	}
	return itemsOf(pages, (*pb.ListGroupsResponse).GetGroups, noted)
}
