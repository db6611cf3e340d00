package holdfast

import (
	"encoding/json"
	"fmt"
	"math/big"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"
)

// These types lose fields in encoding/json.
type (
	dated struct {
		time.Time
		Name string
	}
	datedTwice struct{ *dated }
	host       struct {
		net.IP
		Name string
	}
	price struct {
		big.Int  // Only its pointer has the method.
		Currency string
	}
	twoMethods struct {
		net.IP
		netip.Addr
		Name string
	}
	order  struct{ ID int }
	user   struct{ ID int }
	twoIDs struct {
		order
		user
	}
	buyer    struct{ user }
	seller   struct{ user }
	twoPaths struct {
		buyer
		seller
	}
)

// These types lose nothing, or only what their authors have left out.
type (
	day      struct{ time.Time }
	nullTime struct {
		time.Time
		Valid bool
	}
	setTime struct {
		time.Time
		IsSet bool
	}
	event[T any] struct {
		time.Time
		Data T
	}
	wrapsNullTime struct{ nullTime }
	failure       struct{ Err error }
	shadows       struct {
		failure
		Err string
	}
	taggedID struct {
		Key int `json:"ID"`
	}
	tagWins struct {
		order
		taggedID
	}
	chain struct {
		*chain
		Name string
	}
)

func (n nullTime) MarshalJSON() ([]byte, error) { return n.Time.MarshalJSON() }
func (e event[T]) MarshalJSON() ([]byte, error) { return json.Marshal([]any{e.Time, e.Data}) }
func (s *setTime) UnmarshalJSON(b []byte) error {
	s.IsSet = true
	return s.Time.UnmarshalJSON(b)
}

func TestFieldsThatEmbeddingWouldDropAreRejected(t *testing.T) {
	now, five := time.Now(), *big.NewInt(5)
	for _, c := range []struct {
		value any
		field string
	}{
		{dated{now, "a"}, "Name of holdfast.dated"},
		{map[string][]*dated{"k": {{now, "a"}}}, "Name of holdfast.dated"},
		{[]json.Marshaler{&dated{now, "a"}}, "Name of holdfast.dated"},
		{datedTwice{&dated{now, "a"}}, "Name of holdfast.datedTwice"},
		{host{net.IPv6loopback, "a"}, "Name of holdfast.host"},
		{&price{five, "EUR"}, "Currency of holdfast.price"},
		{price{five, "EUR"}, "Int of holdfast.price"},
		{twoMethods{Addr: netip.IPv6Loopback()}, "Addr of holdfast.twoMethods"},
		{twoIDs{user: user{1}}, "ID of holdfast.twoIDs"},
		{twoPaths{seller: seller{user{1}}}, "ID of holdfast.twoPaths"},
	} {
		if body, err := (JSON{}).Encode(c.value); !strings.Contains(fmt.Sprint(err), c.field) {
			t.Errorf("%T gives %s and %v, want an error for %s", c.value, body, err, c.field)
		}
	}
}

func TestEmbeddingThatDropsNothingIsAccepted(t *testing.T) {
	now := time.Now()
	for _, value := range []any{
		day{now}, &day{now}, dated{Time: now}, host{IP: net.IPv6loopback}, twoIDs{},
		nullTime{now, true}, &nullTime{now, true}, wrapsNullTime{nullTime{now, true}},
		setTime{now, true}, event[int]{now, 1}, shadows{failure{ErrClosed}, "closed"},
		tagWins{order{1}, taggedID{2}}, chain{nil, "a"}, struct{ secret }{},
	} {
		if _, dropped, err := encodeJSON(value); err != nil || dropped != "" {
			t.Errorf("%T: %q, %v", value, dropped, err)
		}
	}
}
