package holdfast

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"os"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast.example/holdfast/internal/warnings"
)

// A ClientOption configures a [Client].
type ClientOption func(*settings) error

type settings struct {
	timeout time.Duration
	tls     *tls.Config
	nilTLS  bool // WithTLS was called with nil.
	token   tokenSource
	codec   Codec
	logger  *slog.Logger // Nil: the default.
	noHints bool
	hooks   []clientHooks

	warningMode WarningMode      // Empty: the environment decides.
	silenced    []string         // Nil: the environment decides.
	accepted    []string         // Likewise.
	policy      *warnings.Policy // Nil in the offline client.
	warned      warnings.Seen
}

// idLifetime is how long the cluster must remember a request id to recognize every retry.
func (s *settings) idLifetime() time.Duration { return 2*s.timeout + 30*time.Second }

// WithTimeout limits each call, including its retries. A call also ends with its context. The
// default is 15 s. The maximum is 2 minutes, so that retries end before their id is forgotten.
func WithTimeout(timeout time.Duration) ClientOption {
	return func(s *settings) error {
		if timeout < time.Millisecond || timeout > 2*time.Minute {
			return invalid("timeout", "must be from 1ms to 2m, not %v", timeout)
		}
		s.timeout = timeout
		return nil
	}
}

// WithTLS turns TLS on. An empty config trusts the system's authorities, and nil changes nothing.
// If nil leaves a token without TLS, [Connect] logs a warning, even for endpoints on this machine.
func WithTLS(config *tls.Config) ClientOption {
	return func(s *settings) error {
		s.tls, s.nilTLS = cmp.Or(config.Clone(), s.tls), config == nil
		return nil
	}
}

// WithCAFile turns TLS on, and trusts only the authorities in a PEM file. Put it after [WithTLS].
func WithCAFile(path string) ClientOption {
	return func(s *settings) error {
		pem, err := os.ReadFile(path)
		if err != nil {
			return invalid("CA file", "cannot be read: %w", err)
		}
		s.tls = cmp.Or(s.tls, &tls.Config{})
		s.tls.RootCAs = x509.NewCertPool()
		if !s.tls.RootCAs.AppendCertsFromPEM(pem) {
			return invalid("CA file", "%s has no PEM certificate", path)
		}
		return nil
	}
}

// WithToken sends an access token, without the whitespace around it. An empty token means none.
// Without TLS, [Connect] logs a warning unless all endpoints are on this machine.
func WithToken(token string) ClientOption {
	return func(s *settings) error {
		clean, err := cleanToken(token)
		s.token = nil
		if clean != "" {
			s.token = func(context.Context) (string, error) { return clean, nil }
		}
		return err
	}
}

// WithTokenFunc gets the token for each call and stream from a function, for tokens that expire.
// The function should cache its result. If it fails, the call is retried. Callers share calls and
// streams, so the token must not depend on the context's values: use one client per identity.
func WithTokenFunc(token func(context.Context) (string, error)) ClientOption {
	return func(s *settings) error { s.token = token; return nil }
}

// WithCodec sets the encoding of data and results. The default is [JSON].
func WithCodec(codec Codec) ClientOption {
	return func(s *settings) error {
		if codec == nil {
			return invalid("codec", "is nil")
		}
		s.codec = codec
		return nil
	}
}

// WithLogger sets the logger of the client and its workers. Without it, each message goes to the
// current [slog.Default].
func WithLogger(logger *slog.Logger) ClientOption {
	return func(s *settings) error { s.logger = cmp.Or(logger, s.logger); return nil }
}

// WithoutLeaderHints keeps all calls at the configured endpoints.
func WithoutLeaderHints() ClientOption {
	return func(s *settings) error { s.noHints = true; return nil }
}

// Hooks carry context, such as a trace, from producers to handlers. Either field may be nil.
type Hooks struct {
	// Enqueue returns an option for a new job. The caller's options override it.
	Enqueue func(context.Context) JobOption
	// Work surrounds the middleware of each worker of the client.
	Work Middleware
}

// A JobsHook takes the place of the Work hook for [HandleJobs]. It runs before each call, and
// returns the handler's context and a function that gets the handler's error.
type JobsHook func(ctx context.Context, jobs []*RawJob) (_ context.Context, end func(error))

// clientHooks keeps workJobs out of Hooks, whose literals need not name their fields.
type clientHooks struct {
	Hooks
	workJobs JobsHook
}

// WithHooks adds hooks to the client.
func WithHooks(hooks Hooks) ClientOption { return WithJobsHook(hooks, nil) }

// WithJobsHook is like [WithHooks], and also adds a hook for calls with many jobs.
func WithJobsHook(hooks Hooks, workJobs JobsHook) ClientOption {
	return func(s *settings) error {
		s.hooks = append(s.hooks, clientHooks{hooks, workJobs})
		return nil
	}
}

// tokenSource implements gRPC's PerRPCCredentials.
type tokenSource func(context.Context) (string, error)

func (tokenSource) RequireTransportSecurity() bool { return false }

func (get tokenSource) GetRequestMetadata(
	ctx context.Context, _ ...string,
) (map[string]string, error) {
	token, err := get(ctx)
	if err != nil {
		return nil, status.Errorf(codes.Unavailable, "could not get a token: %v", err)
	}
	if token, err = cleanToken(token); err != nil {
		return nil, status.Error(codes.Unauthenticated, err.Error())
	}
	return map[string]string{"authorization": "Bearer " + token}, nil
}

func cleanToken(token string) (string, error) {
	token = strings.TrimSpace(token)
	if strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", invalid("token", "must be printable ASCII without spaces")
	}
	return token, nil
}
