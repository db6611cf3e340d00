// Package jobspec finds jobs that no server can accept, whatever its settings. It is for jobs that
// reach the server long after the call that made them: follow-ups, and rows of an outbox.
package jobspec

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/limits"
)

// MessageBytesMax is the largest request that a server with the highest --max-body-bytes reads.
const MessageBytesMax = limits.BodyBytesMax + 64<<10

const day = 24 * time.Hour

var queueName = regexp.MustCompile(`^[\w+/;.$()][-\w+/;.$()]{0,199}$`)

// A Violation names a wrong field as the server would. Problem continues the sentence.
type Violation struct{ Field, Problem string }

func (v *Violation) Error() string { return v.Field + " " + v.Problem }

func require(holds bool, field, problem string) *Violation {
	if holds {
		return nil
	}
	return &Violation{field, problem}
}

// CheckQueue returns nil for a valid name.
func CheckQueue(name string) *Violation {
	if queueName.MatchString(name) {
		return nil
	}
	return &Violation{"queue", fmt.Sprintf(
		"%.40q must have 1 to 200 of A-Z a-z 0-9 - + / ; . $ _ ( ), and not begin with -", name)}
}

// Check returns nil if some server can accept the job.
func Check(job *pb.JobSpec) *Violation {
	isControl := func(r rune) bool { return r < ' ' || r == 0x7f }
	return cmp.Or(
		checkLength("body", len(job.Body), 0, limits.BodyBytesMax),
		checkRanges(job),
		require(!strings.ContainsFunc(job.Group, isControl), "group", "has a control character"),
		checkLength("envelope.trace_header", len(job.Envelope.GetTraceHeader()),
			0, limits.TraceHeaderBytesMax),
		checkLength("envelope.dedup_id", len(job.Envelope.GetDedupId()), 0, limits.DedupKeyBytesMax),
		checkAttributes(job), checkTypedAttributes(job), checkStart(job), checkDedup(job))
}

func checkLength(field string, bytes, least, most int) *Violation {
	if bytes >= least && bytes <= most {
		return nil
	}
	return &Violation{field, fmt.Sprintf("has %d bytes, outside of %d to %d", bytes, least, most)}
}

func checkAttributes(job *pb.JobSpec) *Violation {
	const most, keyMax = limits.AttributesMax, limits.AttributeKeyBytesMax
	if count := len(job.Attributes) + len(job.TypedAttributes); count > most {
		return &Violation{"attributes", fmt.Sprintf("are %d, more than %d", count, most)}
	}
	bytes := 0
	for key, value := range job.Attributes {
		if len(key) < 1 || len(key) > keyMax {
			return &Violation{"attributes",
				fmt.Sprintf("need keys of 1 to %d bytes, not %.40q", keyMax, key)}
		}
		bytes += len(key) + len(value)
	}
	return checkLength("attributes", bytes, 0, limits.AttributeBytesMax)
}

func checkTypedAttributes(job *pb.JobSpec) *Violation {
	bytes, seen := len(job.Body), map[string]bool{}
	for _, typed := range job.TypedAttributes {
		name := typed.GetName()
		_, isPlain := job.Attributes[name]
		if violation := cmp.Or(
			checkLength("typed_attributes.name", len(name), 1, limits.TypedNameBytesMax),
			checkLength("typed_attributes.type", len(typed.GetType()), 1, limits.AttributeTypeBytesMax),
			require(!isPlain && !seen[name], "typed_attributes.name", "is used by another attribute"),
		); violation != nil {
			return violation
		}
		seen[name] = true
		bytes += len(name) + len(typed.Type) + len(typed.Value)
	}
	return checkLength("typed_attributes with the body", bytes, 0, limits.BodyBytesMax)
}

func checkStart(job *pb.JobSpec) *Violation {
	if job.RunAt == nil {
		return checkSpan("delay", job.Delay, 0, limits.DelayMax)
	}
	// The extra day is for a node whose clock is ahead.
	inRange := time.Until(job.RunAt.AsTime()) <= limits.DelayMax+day
	return require(inRange, "run_at", "is more than 3650 days from now")
}

func checkCount(field string, count, most uint32) *Violation {
	if count <= most {
		return nil
	}
	return &Violation{field, fmt.Sprintf("is %d, more than %d", count, most)}
}

// checkSpan accepts 0, which means unset. The server rounds up to microseconds.
func checkSpan(field string, span *durationpb.Duration, least, most time.Duration) *Violation {
	d := span.AsDuration()
	if d == 0 || d > max(least-time.Microsecond, 0) && d <= most {
		return nil
	}
	if most%day != 0 {
		return &Violation{field, fmt.Sprintf("is %v, outside of %v to %v", d, least, most)}
	}
	return &Violation{field, fmt.Sprintf("is %v, outside of %v to %d days", d, least, most/day)}
}

func checkDedup(job *pb.JobSpec) *Violation {
	_, knownScope := pb.DedupScope_name[int32(job.DedupScope)]
	_, knownAction := pb.OnRepeat_name[int32(job.OnRepeat)]
	hasKey, replaces := job.DedupKey != "", job.OnRepeat == pb.OnRepeat_ON_REPEAT_REPLACE
	hasScope := job.DedupScope == pb.DedupScope_DEDUP_SCOPE_WAITING ||
		job.DedupScope == pb.DedupScope_DEDUP_SCOPE_DONE
	return cmp.Or(
		require(knownScope, "dedup_scope", "is not a DedupScope"),
		require(knownAction, "on_repeat", "is not an OnRepeat"),
		require(hasKey || !hasScope, "dedup_scope", "requires a DedupKey"),
		require(hasKey || !replaces, "on_repeat", "is Replace, which requires a DedupKey"),
		require(replaces || job.MaxDelay.AsDuration() == 0, "max_delay", "requires Replace"),
		require(!hasScope || job.DedupWindow.AsDuration() == 0,
			"dedup_window", "excludes DedupWhileWaiting and DedupUntilDone"))
}
