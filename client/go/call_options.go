package holdfast

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// A CallOption is [StepName], [WaitOnFailure], [Timeout], [Concurrency], [ItemKey], or any
// [JobOption] except those for deduplication.
type CallOption interface{ applyTo(*callSettings) }

type callSettings struct {
	name          *string
	waitOnFailure bool
	job           []JobOption
	timeout       *time.Duration
	window        *int
	key           func(item any) (string, error)
}

type callOption func(*callSettings)

func (o callOption) applyTo(s *callSettings) { o(s) }
func (o JobOption) applyTo(s *callSettings)  { s.job = append(s.job, o) }

// StepName names a call, whose data may then differ between runs. As for a [Step], a run may use
// the name only once. Default: the name of the queue, with a counter if that is in use.
func StepName(name string) CallOption {
	return callOption(func(s *callSettings) { s.name = &name })
}

// WaitOnFailure keeps a failed child buried. Its parent waits until someone kicks or cancels it.
func WaitOnFailure() CallOption {
	return callOption(func(s *callSettings) { s.waitOnFailure = true })
}

// Timeout limits a [Call] or a [Receive]. A child that has not ended by then is cancelled, and
// gives a [*ChildFailed] with the outcome "timeout". A receive gives [ErrReceiveTimeout].
func Timeout(d time.Duration) CallOption {
	return callOption(func(s *callSettings) { s.timeout = &d })
}

// Concurrency lets a [Map] have at most this many unfinished children. The next one starts when one
// ends.
func Concurrency(children int) CallOption {
	return callOption(func(s *callSettings) { s.window = &children })
}

// ItemKey names the steps of a [Map] NAME[KEY], so that its list may change between runs. Each item
// needs a distinct key.
func ItemKey[T any](key func(T) string) CallOption {
	return callOption(func(s *callSettings) {
		s.key = func(item any) (string, error) {
			if typed, fits := item.(T); fits {
				return key(typed), nil
			}
			return "", fmt.Errorf("%w: ItemKey has a %T, but an item is a %T", ErrInvalid, key, item)
		}
	})
}

func settingsOf(options []CallOption) (settings callSettings) {
	for _, option := range options {
		if option != nil {
			option.applyTo(&settings)
		}
	}
	return settings
}

// check rejects the options that a function would ignore.
func (s callSettings) check(function string) error {
	for _, option := range []struct {
		name, functions string
		isSet           bool
	}{
		{"StepName", "Call Map Sleep Timer", s.name != nil},
		{"WaitOnFailure", "Call Map", s.waitOnFailure},
		{"a JobOption", "Call Map", len(s.job) > 0},
		{"Timeout", "Call Receive", s.timeout != nil},
		{"Concurrency", "Map", s.window != nil},
		{"ItemKey", "Map", s.key != nil},
	} {
		if option.isSet && !slices.Contains(strings.Fields(option.functions), function) {
			return invalid("options", "of %s cannot include %s", function, option.name)
		}
	}
	if s.window != nil && *s.window < 1 {
		return invalid("concurrency", "is %d, but must be at least 1", *s.window)
	}
	return nil
}
