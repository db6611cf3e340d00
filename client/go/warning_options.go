package holdfast

import (
	"cmp"
	"slices"
	"strings"

	"holdfast.example/holdfast/internal/warnings"
)

// WarningMode says what a client does about a call that probably is not what its author meant.
type WarningMode string

// The modes for [WithWarnings].
const (
	// WarningsWarn makes the call, and logs each code once for each queue.
	WarningsWarn WarningMode = "warn"
	// WarningsError fails the call with [ErrWarningRejected] before it changes anything. It is meant
	// for tests and scripts. The end of a job still only logs.
	WarningsError WarningMode = "error"
)

// WithWarnings sets the mode. The default is HOLDFAST_WARNINGS, or else [WarningsWarn].
func WithWarnings(mode WarningMode) ClientOption {
	return func(s *settings) error { s.warningMode = mode; return nil }
}

// WithSilenceWarnings names codes that are neither logged nor rejected, in place of those in
// HOLDFAST_SILENCE_WARNINGS. It accepts unknown codes.
func WithSilenceWarnings(codes ...string) ClientOption {
	// One entry even without codes, so that the variable does not apply.
	entry := strings.Join(codes, ",")
	return func(s *settings) error { s.silenced = append(s.silenced, entry); return nil }
}

// WithAccept names guards that must not reject a call, in place of those in HOLDFAST_ACCEPT. It
// ignores unknown codes.
func WithAccept(codes ...string) ClientOption {
	entry := strings.Join(codes, ",")
	return func(s *settings) error { s.accepted = append(s.accepted, entry); return nil }
}

// readPolicy completes the options from the environment. It returns a policy even with an error.
func (s *settings) readPolicy() (_ *warnings.Policy, err error) {
	name, text, silenced := "warnings", strings.TrimSpace(string(s.warningMode)), s.silenced
	if text == "" {
		name, text = "HOLDFAST_WARNINGS", variable("HOLDFAST_WARNINGS")
	}
	if silenced == nil {
		silenced = []string{variable("HOLDFAST_SILENCE_WARNINGS")}
	}
	accepted := s.accepted
	if accepted == nil {
		accepted = []string{variable("HOLDFAST_ACCEPT")}
	}
	mode := cmp.Or(WarningMode(strings.ToLower(text)), WarningsWarn)
	if mode != WarningsWarn && mode != WarningsError {
		err = invalid(name, "is %.20q, but must be warn or error", text)
	}
	return warnings.NewPolicy(mode == WarningsError, slices.Concat(silenced, accepted)), err
}

// currentPolicy also serves the offline client, which has no constructor to read the environment.
func (s *settings) currentPolicy() (*warnings.Policy, error) {
	if s.policy == nil {
		return s.readPolicy()
	}
	return s.policy, nil
}
