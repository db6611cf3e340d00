package holdfast

import (
	"strings"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

// A JobFilter selects jobs for [Client.ListJobs] or for a task. A job must match all filters of a
// call. A filter that is nil, has an empty text or is repeated fails the call with [ErrInvalid], so
// that a mistake cannot select more jobs.
type JobFilter func(*pb.JobFilter) error

// InGroup selects the jobs that were enqueued with this [Group].
func InGroup(name string) JobFilter {
	return func(f *pb.JobFilter) error { return setCondition(&f.Group, "group", name) }
}

// InBatch selects the jobs of the batch with this name.
func InBatch(name string) JobFilter {
	return func(f *pb.JobFilter) error { return setCondition(&f.Batch, "batch", name) }
}

// ErrorContains selects the jobs whose last failure has this text in its type or its message.
func ErrorContains(text string) JobFilter {
	return func(f *pb.JobFilter) error {
		return setCondition(&f.ErrorContains, "error_contains", text)
	}
}

// BodyContains selects the jobs whose encoded data contains this text.
func BodyContains(text string) JobFilter {
	return func(f *pb.JobFilter) error {
		if text == "" || f.BodyContains != nil {
			return invalid("body_contains", "must not be empty or given twice")
		}
		f.BodyContains = []byte(text)
		return nil
	}
}

// HasAttribute selects the jobs that have this [Attribute]. You can repeat it with other keys.
func HasAttribute(key, value string) JobFilter {
	return func(f *pb.JobFilter) error {
		if _, repeated := f.Attributes[key]; key == "" || repeated {
			return invalid("attributes", "have the key %.80q, which is empty or given twice", key)
		}
		if f.Attributes == nil {
			f.Attributes = map[string]string{}
		}
		f.Attributes[key] = value
		return nil
	}
}

// HasOutcome selects the finished jobs with this Outcome of [JobInfo], such as "cancelled".
func HasOutcome(outcome string) JobFilter {
	return func(f *pb.JobFilter) error {
		number := pb.JobOutcome_value["JOB_OUTCOME_"+strings.ToUpper(outcome)]
		if number == 0 {
			return invalid("outcome", "is %.40q, but must be a word such as done or cancelled", outcome)
		}
		if f.Outcome != 0 {
			return invalid("outcome", "is given twice, but a filter can have only one")
		}
		f.Outcome = pb.JobOutcome(number)
		return nil
	}
}

// OnlySuspended selects the delayed jobs that wait for their children.
func OnlySuspended() JobFilter {
	return func(f *pb.JobFilter) error { f.Suspended = true; return nil }
}

func setCondition(field *string, name, value string) error {
	if *field != "" {
		return invalid(name, "is given twice, but a filter can have only one")
	}
	return setName(field, name, value)
}

// filterOf returns nil without filters.
func filterOf(filters []JobFilter) (*pb.JobFilter, error) {
	if len(filters) == 0 {
		return nil, nil
	}
	message := &pb.JobFilter{}
	for _, filter := range filters {
		if filter == nil {
			return nil, invalid("filter", "is nil")
		}
		if err := filter(message); err != nil {
			return nil, err
		}
	}
	return message, nil
}
