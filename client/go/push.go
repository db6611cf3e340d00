package holdfast

import (
	"cmp"
	"context"
	"math"
	"time"

	"google.golang.org/protobuf/types/known/fieldmaskpb"

	"holdfast.example/holdfast/api/pushv1"
)

// PushUpdate lists the push settings to change. A nil field stays as it is, and a pointer to a zero
// value restores the default. docs/push.md has the rules.
//
//	holdfast.PushUpdate{Subscribers: []holdfast.Subscriber{{URL: url}}, Timeout: new(time.Minute)}
type PushUpdate struct {
	Subscribers         []Subscriber   // Replaces all of them.
	Unicast             *bool          // A job goes to one subscriber, not to each.
	AckLater            *bool          // After the status 202, the receiver acknowledges later.
	AckTime             *time.Duration // How long it has for that. Default: the job's lease.
	Timeout             *time.Duration // For one request. Default: 10 s.
	Concurrency         *int           // The most requests in flight to a subscriber. Default: 32.
	FixedPace           *bool          // Uses the whole Concurrency at once, instead of adapting.
	SendAttributes      *bool          // Requests have a header for each attribute.
	NoRetryStatuses     []int          // HTTP statuses that end a subscriber's attempts at a job.
	SecretPerSubscriber *bool          // Each subscriber with a URL has its own secrets.
	ErrorQueue          *string        // Gets a report of each push that has failed for good.

	Secret          string // Replaces all secrets: "whsec_" and base64. Empty: they stay.
	ExpectedVersion uint64 // The call fails unless the settings have this Version. 0: any.
}

// PushInfo describes how a queue pushes. See [PushUpdate] for its fields.
type PushInfo struct {
	Subscribers         []SubscriberInfo
	Unicast             bool
	AckLater            bool
	AckTime             time.Duration
	Timeout             time.Duration
	Concurrency         int
	FixedPace           bool
	SendAttributes      bool
	NoRetryStatuses     []int
	SecretPerSubscriber bool
	ErrorQueue          string
	Secrets             []string // They sign the requests. The newest is first. Nil unless shown.
	Version             uint64   // Rises with each change.
}

// SubscriberInfo describes a [Subscriber]. Unless secrets are shown, its header values and the
// credentials and query of its URL are hidden.
type SubscriberInfo struct {
	Name    string
	Queue   string
	URL     string
	Headers map[string]string
	Match   map[string]Match
	Secrets []string // With SecretPerSubscriber.
}

// UpdatePush makes a queue push its jobs, or changes how it does. It creates the queue if
// necessary, and returns the settings with their secrets. A repeat changes nothing, so every
// process may call it at its start.
func (c *Client) UpdatePush(ctx context.Context, queue string, u PushUpdate) (*PushInfo, error) {
	settings, err := u.message()
	if err != nil {
		return nil, err
	}
	response, err := c.Push().UpdatePush(ctx, &pushv1.UpdatePushRequest{
		Queue: queue, Settings: settings, UpdateMask: u.mask(),
		Secret: u.Secret, ExpectedVersion: u.ExpectedVersion,
	})
	return pushInfo(response.GetSettings(), response.GetVersion()), err
}

// GetPushOptions configure [Client.GetPush].
type GetPushOptions struct {
	ShowSecrets bool // Needs the permission manage.
}

// GetPush returns a queue's push settings, or nil if the queue does not push. options may be nil.
func (c *Client) GetPush(
	ctx context.Context, queue string, options *GetPushOptions,
) (*PushInfo, error) {
	request := &pushv1.GetPushRequest{Queue: queue, ShowSecrets: valueOf(options).ShowSecrets}
	response, err := c.Push().GetPush(ctx, request)
	return pushInfo(response.GetSettings(), response.GetVersion()), err
}

// DeletePush turns pushing off, and forgets the settings and secrets. The jobs stay in the queue.
func (c *Client) DeletePush(ctx context.Context, queue string) error {
	_, err := c.Push().DeletePush(ctx, &pushv1.DeletePushRequest{Queue: queue})
	return err
}

func (u PushUpdate) message() (*pushv1.PushSettings, error) {
	m := &pushv1.PushSettings{
		AckLater: valueOf(u.AckLater), Concurrency: saturated(valueOf(u.Concurrency)),
		SendAttributes: valueOf(u.SendAttributes), SecretPerSubscriber: valueOf(u.SecretPerSubscriber),
		ErrorQueue: valueOf(u.ErrorQueue),
	}
	if valueOf(u.Unicast) {
		m.Mode = pushv1.PushMode_PUSH_MODE_UNICAST
	}
	if valueOf(u.FixedPace) {
		m.Pace = pushv1.PushPace_PUSH_PACE_FIXED
	}
	for _, subscriber := range u.Subscribers {
		m.Subscribers = append(m.Subscribers, subscriber.message())
	}
	for _, status := range u.NoRetryStatuses {
		m.NoRetryStatuses = append(m.NoRetryStatuses, saturated(status))
	}
	return m, cmp.Or(
		setLifetime(&m.AckTime, "AckTime", valueOf(u.AckTime)),
		setLifetime(&m.Timeout, "Timeout", valueOf(u.Timeout)))
}

func (u PushUpdate) mask() *fieldmaskpb.FieldMask {
	mask := &fieldmaskpb.FieldMask{}
	for path, isSet := range map[string]bool{
		"subscribers": u.Subscribers != nil, "mode": u.Unicast != nil, "ack_later": u.AckLater != nil,
		"ack_time": u.AckTime != nil, "timeout": u.Timeout != nil, "concurrency": u.Concurrency != nil,
		"send_attributes": u.SendAttributes != nil, "no_retry_statuses": u.NoRetryStatuses != nil,
		"secret_per_subscriber": u.SecretPerSubscriber != nil, "error_queue": u.ErrorQueue != nil,
		"pace": u.FixedPace != nil,
	} {
		if isSet {
			mask.Paths = append(mask.Paths, path)
		}
	}
	mask.Normalize()
	return mask
}

func pushInfo(m *pushv1.PushSettings, version uint64) *PushInfo {
	if m == nil {
		return nil
	}
	info := &PushInfo{
		Unicast: m.Mode == pushv1.PushMode_PUSH_MODE_UNICAST, AckLater: m.AckLater,
		AckTime: m.AckTime.AsDuration(), Timeout: m.Timeout.AsDuration(),
		Concurrency: int(m.Concurrency), SendAttributes: m.SendAttributes,
		SecretPerSubscriber: m.SecretPerSubscriber, ErrorQueue: m.ErrorQueue,
		Secrets: shownSecrets(m.Secrets), Version: version,
		FixedPace: m.Pace == pushv1.PushPace_PUSH_PACE_FIXED,
	}
	for _, status := range m.NoRetryStatuses {
		info.NoRetryStatuses = append(info.NoRetryStatuses, int(status))
	}
	for _, s := range m.Subscribers {
		match := map[string]Match{}
		for _, condition := range s.Match {
			match[condition.Attribute] = Match{condition.Values, condition.Prefixes}
		}
		info.Subscribers = append(info.Subscribers, SubscriberInfo{
			Name: s.Name, Queue: s.Queue, URL: s.Url, Headers: s.Headers,
			Match: match, Secrets: shownSecrets(s.Secrets),
		})
	}
	return info
}

func shownSecrets(messages []*pushv1.PushSecret) (secrets []string) {
	for _, message := range messages {
		if message.Secret != "" {
			secrets = append(secrets, message.Secret)
		}
	}
	return secrets
}

// valueOf returns the zero value for nil.
func valueOf[T any](pointer *T) T { return *cmp.Or(pointer, new(T)) }

// saturated turns a number that does not fit into one that the server rejects.
func saturated(n int) uint32 { return uint32(min(uint64(n), math.MaxUint32)) }
