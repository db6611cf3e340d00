package holdfast

import (
	"context"
	"maps"
	"slices"

	"holdfast.example/holdfast/api/pushv1"
)

// Subscriber receives the jobs of a topic. Set either Queue or URL.
type Subscriber struct {
	Name    string            // Unique in the topic. Empty: the queue, or the URL without its query.
	Queue   string            // Gets a copy of each job.
	URL     string            // Gets a POST with the body of each job.
	Headers map[string]string // Only with URL.

	// Match has conditions for up to 8 attributes, by name. The subscriber gets only the jobs that
	// meet all of them.
	Match map[string]Match
}

// Match is a condition on an attribute: its value equals one of Values, or starts with one of
// Prefixes. Together they have 1 to 64 items. No character has a special meaning.
type Match struct {
	Values   []string
	Prefixes []string
}

// Subscribe adds a subscriber to a topic, which is a queue that pushes its jobs. It replaces the
// one with the same name, and leaves the others as they are. A repeat changes nothing, so every
// process may call it at its start. [Client.UpdatePush] changes the other settings.
func (c *Client) Subscribe(
	ctx context.Context, topic string, s Subscriber,
) (*pushv1.PutSubscriberResponse, error) {
	return c.Push().PutSubscriber(ctx, &pushv1.PutSubscriberRequest{
		Queue: topic, Subscriber: s.message(),
	})
}

func (s Subscriber) message() *pushv1.Subscriber {
	subscriber := &pushv1.Subscriber{Name: s.Name, Queue: s.Queue, Url: s.URL, Headers: s.Headers}
	for _, name := range slices.Sorted(maps.Keys(s.Match)) { // A repeat must have the same order.
		subscriber.Match = append(subscriber.Match, &pushv1.AttributeMatch{
			Attribute: name, Values: s.Match[name].Values, Prefixes: s.Match[name].Prefixes,
		})
	}
	return subscriber
}

// Unsubscribe removes a subscriber by its name, and reports whether it was there. After a retry,
// that may be false although this call removed it. Without subscribers, the topic's jobs wait.
func (c *Client) Unsubscribe(ctx context.Context, topic, name string) (bool, error) {
	request := &pushv1.DeleteSubscriberRequest{Queue: topic, Name: name}
	response, err := c.Push().DeleteSubscriber(ctx, request)
	return response.GetDeleted(), err
}
