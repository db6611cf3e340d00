// Package warnings decides which warnings a client rejects, and which ones it logs.
package warnings

import (
	"context"
	"slices"
	"strings"
)

// The request headers that list the codes to reject, and the guards to let pass.
const rejectHeader, acceptHeader = "holdfast-reject-warnings", "holdfast-accept"

// Policy holds a client's settings. It never changes.
type Policy struct {
	strict   bool
	silenced []string
	headers  map[string]string
}

// NewPolicy takes the codes that are silenced or accepted, which has the same effect. It ignores
// case and spaces in them. An entry may list several, with commas.
func NewPolicy(strict bool, silenced []string) *Policy {
	p := &Policy{strict: strict, headers: map[string]string{}}
	for code := range strings.SplitSeq(strings.Join(silenced, ","), ",") {
		code = strings.ToLower(strings.TrimSpace(code))
		// Other text could make the header invalid.
		if code != "" && strings.Trim(code, "abcdefghijklmnopqrstuvwxyz0123456789_") == "" {
			p.silenced = append(p.silenced, code)
		}
	}
	var rejected []string
	for _, kind := range Kinds {
		if kind.FromServer && p.Rejects(kind) {
			rejected = append(rejected, kind.Code)
		}
	}
	for name, codes := range map[string][]string{rejectHeader: rejected, acceptHeader: p.silenced} {
		if len(codes) > 0 {
			p.headers[name] = strings.Join(codes, ",")
		}
	}
	return p
}

// Silences reports whether a code is neither logged nor rejected.
func (p *Policy) Silences(code string) bool { return slices.Contains(p.silenced, code) }

// Guards reports whether the code is a guard that the client has not accepted.
func (p *Policy) Guards(kind Kind) bool { return kind.Guard && !p.Silences(kind.Code) }

// Rejects reports whether the client's mode makes a call with this warning fail.
func (p *Policy) Rejects(kind Kind) bool {
	return p.strict && kind.Rejectable && !p.Silences(kind.Code)
}

// RejectsCalls reports whether the headers ask the server to reject any warning.
func (p *Policy) RejectsCalls() bool { return p.headers[rejectHeader] != "" }

// Headers returns the request headers that pass the policy to the server. Do not change the map.
func (p *Policy) Headers() map[string]string { return p.headers }

type toleranceKey struct{}

// Tolerate marks calls that no policy may reject. Their expected codes are not logged either.
func Tolerate(ctx context.Context, expected ...string) context.Context {
	return context.WithValue(ctx, toleranceKey{}, expected)
}

// IsTolerant reports whether ctx comes from [Tolerate].
func IsTolerant(ctx context.Context) bool { return ctx.Value(toleranceKey{}) != nil }

// IsExpected reports whether [Tolerate] got this code.
func IsExpected(ctx context.Context, code string) bool {
	expected, _ := ctx.Value(toleranceKey{}).([]string)
	return slices.Contains(expected, code)
}
