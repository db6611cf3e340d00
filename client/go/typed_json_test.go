package holdfast_test

import (
	"encoding/json"
	"math"
	mathrand "math/rand/v2"
	"testing"
	"time"

	"holdfast.example/holdfast"
)

func TestTypedJSONReadsTheSharedFormat(t *testing.T) {
	type bill struct {
		At     time.Time
		Serial uint64
		Scan   []byte
		Amount json.Number
	}
	body := `{"at": {"$type": "datetime", "value": "2027-01-05T10:00:00.000Z"},
		"serial": {"$type": "bigint", "value": "18446744073709551615"},
		"scan": {"$type": "bytes", "value": "AP8="}, "amount": {"$type": "decimal", "value": "9.90"}}`
	var got bill
	codec := holdfast.TypedJSON{}
	is(t, codec.Decode([]byte(body), &got), nil)
	at := time.Date(2027, 1, 5, 10, 0, 0, 0, time.UTC)
	equal(t, got, bill{at, math.MaxUint64, []byte{0, 255}, "9.90"})
	large := must(codec.Encode(int64(1 << 53)))
	equal(t, string(large), `{"$type":"bigint","value":"9007199254740992"}`)
	for _, bad := range []string{
		`{"$type":"set","value":""}`, `{"$type":"bigint","value":"x"}`, "1 2",
	} {
		if codec.Decode([]byte(bad), new(any)) == nil {
			t.Errorf("accepted %s", bad)
		}
	}
}

func TestTypedJSONKeepsRandomValuesThatLookTagged(t *testing.T) {
	random, codec := mathrand.New(mathrand.NewPCG(1, 2)), holdfast.TypedJSON{}
	leaves := []any{nil, "bigint", "object", "bytes", "17", 1.5, 1e18}
	var tree func() any
	tree = func() any {
		switch random.IntN(5) {
		case 0:
			return map[string]any{"$type": tree(), "value": tree()}
		case 1:
			return []any{tree(), map[string]any{"value": tree()}}
		}
		return leaves[random.IntN(len(leaves))]
	}
	for range 3000 {
		var got any
		value := tree()
		is(t, codec.Decode(must(codec.Encode(value)), &got), nil)
		equal(t, got, value)
		_ = codec.Decode(must(json.Marshal(value)), new(any)) // Malformed tags must not panic.
	}
}
