package holdfast

import (
	"cmp"
	"log/slog"
	"slices"

	"holdfast.example/holdfast/internal/endpoint"
)

// log looks the default up each time, because a program may set it after it has made its client.
func (s *settings) log() *slog.Logger { return cmp.Or(s.logger, slog.Default()) }

// warnOfPlainToken takes the configured endpoints. Such a client follows no hints to other nodes.
func (s *settings) warnOfPlainToken(addresses []string) {
	remote := slices.DeleteFunc(slices.Clone(addresses), endpoint.IsLocal)
	switch {
	case s.token == nil || s.tls != nil:
	case s.nilTLS: // In crypto/tls, nil means the default config, so the caller may expect TLS.
		s.log().Warn("holdfast: the token will travel in plain text, because WithTLS(nil) leaves "+
			"TLS off; pass &tls.Config{} to turn it on", "nodes", addresses)
	case len(remote) > 0:
		s.log().Warn("holdfast: the token will travel in plain text; use WithTLS or WithCAFile, "+
			"or set HOLDFAST_USE_TLS for FromEnvironment", "nodes", remote)
	}
}
