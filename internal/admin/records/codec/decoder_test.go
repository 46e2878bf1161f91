package codec

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/registry/client"
	"gregor/internal/registry/serde"
	"gregor/test/kit"
)

func newDecoder(t *testing.T, schemas *serde.Serde, topic, choice string) *Decoder {
	d, err := NewDecoder(t.Context(), schemas, topic, choice, choice)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.Close)
	return d
}

func TestADecoderSaysWhatItUsedOrWhyItFailed(t *testing.T) {
	for _, c := range []struct{ choice, hex, want string }{
		{Auto, "61626364", "|abcd|<nil>"},
		{Auto, "0000002a", "integer, guessed|42|<nil>"},
		{Auto, "499602d2", "integer, guessed|1234567890|<nil>"},
		{Auto, "0000018bcfe56800", "long, guessed|1700000000000|<nil>"},
		{Auto, "3fc00000", "float, guessed|1.5|<nil>"},
		{Auto, "40091eb851eb851f", "double, guessed|3.14|<nil>"},
		{Auto, "123e4567e89b42d3a456426614174000", "UUID, guessed|123e4567-e89b-42d3-a456-426614174000|<nil>"},
		{Auto, "000000000702", "no schema registry"},
		{"short", "fffe", "short|-2|<nil>"},
		{"long", "fffe", "needs 8 bytes, not 2"},
		{"text", "6100", "text|a\x00|<nil>"},
		{"internal", "00", "not one of Kafka's internal topics"},
	} {
		data, _ := hex.DecodeString(c.hex)
		_, p := newDecoder(t, nil, "t", c.choice).Decode(record.Record{Value: data})
		if got := fmt.Sprintf("%s|%s|%v", p.Used, p.Text, p.Err); !strings.Contains(got, c.want) {
			t.Errorf("%s of %s gives %q, want %q", c.choice, c.hex, got, c.want)
		}
	}
}

func TestNumbersAreReadAsTheyWereWritten(t *testing.T) {
	for _, format := range Numbers() {
		data, err := EncodeNumber(format, "-300")
		if text, _ := decodeNumber(format, data); err != nil || text != "-300" {
			t.Errorf("%s gives %q, %v; want -300", format, text, err)
		}
		if _, err := EncodeNumber(format, strings.Repeat("9", 400)); err == nil {
			t.Errorf("%s takes a number of 400 digits", format)
		}
	}
}

// silentRegistry counts its requests, and answers none.
type silentRegistry struct{ requests int }

func (s *silentRegistry) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Context().Err() == nil {
		s.requests++
	}
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func TestASilentRegistryIsAskedOnceForAPage(t *testing.T) {
	// Either the client gives up first, or the decoder.
	for _, timeout := range []time.Duration{time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			registry := &silentRegistry{}
			c := kit.MustGet(client.New(client.Options{URLs: []string{"http://registry.invalid"}, Transport: registry, Timeout: timeout}))
			d := newDecoder(t, serde.New(c), "t", Auto)
			for id := range byte(50) {
				if _, p := d.Decode(record.Record{Value: []byte{0, 0, 0, 1, id}}); p.MissingSchema() == nil {
					t.Fatalf("record %d has the error %v, want that its schema is lacking", id, p.Err)
				}
			}
			if registry.requests != 1 || !d.GaveUp() {
				t.Errorf("%d requests and GaveUp %v, want 1 and true", registry.requests, d.GaveUp())
			}
		})
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte("\x00\x01\x00\x01g\x00\x01t\x00\x00\x00\x00"), []byte{0, 3})
	f.Add([]byte("\x00\x02\x00\x01g"), []byte("\x00\x03\x00\x08consumer"))
	f.Fuzz(func(t *testing.T, key, value []byte) {
		for _, topic := range []string{"t", "__consumer_offsets", "__transaction_state", "__share_group_state", ident.RemoteLogTopic} {
			_, p := newDecoder(t, nil, topic, Auto).Decode(record.Record{Key: key, Value: value})
			if p.Used == "" && !bytes.Equal(p.Text, value) {
				t.Errorf("%s: without a decoder %q has become %q", topic, value, p.Text)
			}
		}
	})
}
