// Package warnings decides which warnings a client rejects, and which ones it logs.
package warnings

import (
	"context"
	"slices"
	"strings"
)

// Header is the request header that lists the codes to reject.
const Header = "holdfast-reject-warnings"

// Policy holds a client's two settings. It never changes.
type Policy struct {
	strict   bool
	silenced []string
	header   string
}

// NewPolicy ignores case and spaces in the codes. An entry may list several, with commas.
func NewPolicy(strict bool, silenced []string) *Policy {
	p := &Policy{strict: strict}
	for code := range strings.SplitSeq(strings.Join(silenced, ","), ",") {
		p.silenced = append(p.silenced, strings.ToLower(strings.TrimSpace(code)))
	}
	var rejected []string
	for _, kind := range Kinds {
		if kind.FromServer && p.Rejects(kind) {
			rejected = append(rejected, kind.Code)
		}
	}
	p.header = strings.Join(rejected, ",")
	return p
}

// Silences reports whether a code is neither logged nor rejected.
func (p *Policy) Silences(code string) bool { return slices.Contains(p.silenced, code) }

// Rejects reports whether a call with this warning must fail.
func (p *Policy) Rejects(kind Kind) bool {
	return p.strict && kind.Rejectable && !p.Silences(kind.Code)
}

// HeaderValue returns the value of [Header], or "" if the server should reject nothing.
func (p *Policy) HeaderValue() string { return p.header }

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
