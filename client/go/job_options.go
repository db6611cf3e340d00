package holdfast

import (
	"cmp"
	"context"
	"slices"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

// A JobOption sets a property of a new job. An invalid value fails the call with [ErrInvalid].
type JobOption func(*pb.JobSpec) error

// offline makes the jobs that belong to no cluster.
var offline = &Client{settings: settings{codec: JSON{}}}

// NewJobSpec returns the message for a job, with data encoded by [JSON]. It needs no client, so
// only the environment decides about its warnings.
func NewJobSpec(data any, options ...JobOption) (*pb.JobSpec, error) {
	return offline.newJobSpec(context.Background(), "", data, options)
}

// JobSpec is like [NewJobSpec], with the client's codec and hooks.
func (c *Client) JobSpec(ctx context.Context, data any, options ...JobOption) (*pb.JobSpec, error) {
	return c.jobSpec(ctx, "", data, options)
}

// jobSpec uses the queue only for warnings.
func (c *Client) jobSpec(
	ctx context.Context, queue string, data any, options []JobOption,
) (*pb.JobSpec, error) {
	for _, hooks := range c.hooks {
		if hooks.Enqueue != nil {
			options = append([]JobOption{hooks.Enqueue(ctx)}, options...)
		}
	}
	return c.newJobSpec(ctx, queue, data, options)
}

func (c *Client) newJobSpec(
	ctx context.Context, queue string, data any, options []JobOption,
) (*pb.JobSpec, error) {
	body, dropped, err := encode(c.codec, data)
	if err != nil {
		return nil, invalid("data", "cannot be encoded: %w", err)
	}
	spec, err := applyOptions(&pb.JobSpec{Body: body}, options)
	if err := cmp.Or(err,
		c.warnOrReject(ctx, queue, droppedField(dropped)),
		c.warnOrReject(ctx, queue, missingUnit("Delay", spec.GetDelay().AsDuration())),
		c.warnOrReject(ctx, queue, missingUnit("MaxDelay", spec.GetMaxDelay().AsDuration())),
	); err != nil {
		return nil, err
	}
	return spec, nil
}

func applyOptions(spec *pb.JobSpec, options []JobOption) (*pb.JobSpec, error) {
	for _, option := range options {
		if option == nil {
			continue
		}
		if err := option(spec); err != nil {
			return nil, err
		}
	}
	if spec.Delay != nil && spec.RunAt != nil {
		return nil, invalid("delay", "and run_at exclude each other")
	}
	return spec, nil
}

// RunAt sets when the job is ready, in place of [Delay]. A time in the past means now.
func RunAt(t time.Time) JobOption {
	return func(s *pb.JobSpec) error {
		if s.RunAt = timestamppb.New(t); t.IsZero() || !s.RunAt.IsValid() {
			return invalid("run_at", "is zero or out of range: %v", t)
		}
		return nil
	}
}

// Attribute adds a short text to the job. A job can have 32, with 16 KiB in total.
func Attribute(key, value string) JobOption { return Attributes(map[string]string{key: value}) }

// Attributes adds each pair as an [Attribute].
func Attributes(pairs map[string]string) JobOption {
	return func(s *pb.JobSpec) error {
		for key, value := range pairs {
			if !utf8.ValidString(key) || !utf8.ValidString(value) {
				return invalid("attributes", "must be UTF-8, and the pair %.80q is not", key)
			}
			if s.Attributes == nil {
				s.Attributes = make(map[string]string, len(pairs))
			}
			s.Attributes[key] = value
		}
		return nil
	}
}

// TypedAttribute sets an attribute whose value may be any bytes, with a type such as "Number" or
// "Binary.png". It counts towards the body's limit. Schedules and the outbox table refuse it.
func TypedAttribute(name, dataType string, value []byte) JobOption {
	value = slices.Clone(value)
	return func(s *pb.JobSpec) error {
		if !utf8.ValidString(name) || !utf8.ValidString(dataType) {
			return invalid("typed_attributes", "need a UTF-8 name and type, unlike %.80q", name)
		}
		sameName := func(other *pb.TypedAttribute) bool { return other.GetName() == name }
		s.TypedAttributes = append(slices.DeleteFunc(s.TypedAttributes, sameName),
			&pb.TypedAttribute{Name: name, Type: dataType, Value: value})
		return nil
	}
}

// DedupInWindow makes the [DedupKey] count only for the dedup window. Without a scope, the key also
// names its job until that has finished.
func DedupInWindow() JobOption {
	return func(s *pb.JobSpec) error { s.DedupScope = pb.DedupScope_DEDUP_SCOPE_WINDOW; return nil }
}

// DedupWhileWaiting makes the [DedupKey] count until a worker gets the job.
func DedupWhileWaiting() JobOption {
	return func(s *pb.JobSpec) error { s.DedupScope = pb.DedupScope_DEDUP_SCOPE_WAITING; return nil }
}

// DedupUntilDone makes the [DedupKey] count until the job is finished or buried.
func DedupUntilDone() JobOption {
	return func(s *pb.JobSpec) error { s.DedupScope = pb.DedupScope_DEDUP_SCOPE_DONE; return nil }
}

// Replace makes the job replace a waiting one with the same [DedupKey].
func Replace() JobOption {
	return func(s *pb.JobSpec) error { s.OnRepeat = pb.OnRepeat_ON_REPEAT_REPLACE; return nil }
}

// setLifetime refuses a number without a unit. TTL(3600) would let the job expire at once.
func setLifetime(field **durationpb.Duration, name string, d time.Duration) error {
	if d > 0 && d < time.Millisecond {
		return invalid(name, "is %v, but must be at least 1ms; write 30 * time.Second", d)
	}
	return setDuration(field, name, d)
}

func setDuration(field **durationpb.Duration, name string, d time.Duration) error {
	if d < 0 {
		return invalid(name, "must not be negative, but is %v", d)
	}
	*field = optionalDuration(d)
	return nil
}

func optionalDuration(d time.Duration) *durationpb.Duration {
	if d == 0 {
		return nil
	}
	return durationpb.New(d)
}

func setName(field *string, name, value string) error {
	if value == "" || !utf8.ValidString(value) {
		return invalid(name, "must be UTF-8 and not empty, but is %.80q", value)
	}
	*field = value
	return nil
}
