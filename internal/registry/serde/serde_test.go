package serde

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/registry/client"
	"gregor/internal/registry/schema"
	"gregor/test/kit"
)

// foreignRegistry is a fake schema registry, for responses that gregor's own never sends. To make
// it respond with "not found", let its callback return a version without a schema.
type foreignRegistry struct {
	answer   func(path string) client.Version
	requests int
}

func (f *foreignRegistry) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	f.requests++
	w := httptest.NewRecorder()
	v := f.answer(r.URL.Path)
	if v.Text == "" {
		http.Error(w, `{"error_code":40403}`, http.StatusNotFound)
		return w.Result(), nil
	}
	err := json.NewEncoder(w).Encode(v)
	return w.Result(), err
}

func serdeOn(t *testing.T, answer func(path string) client.Version) (*Serde, *foreignRegistry) {
	f := &foreignRegistry{answer: answer}
	c, err := client.New(client.Options{URLs: []string{"http://registry.invalid"}, Transport: f})
	if err != nil {
		t.Fatal(err)
	}
	return New(c), f
}

func avro(text string, references ...client.Reference) client.Version {
	return client.Version{ID: 1, Schema: client.Schema{Type: schema.Avro, Text: text, References: references}}
}

// one returns an encoded record value with schema id 1. Depending on the schema, its Avro payload
// means the integer 1 or the second symbol of an enum.
func one() Part { return Value[Header]("t", []byte{0, 0, 0, 0, 1, 2}, nil) }

func TestNaturalJSONIsUsedOnlyOnRequest(t *testing.T) {
	version := avro(`{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}`)
	s, _ := serdeOn(t, func(string) client.Version { return version })
	encoder, err := s.Encoder(t.Context(), version, EncoderOptions{Natural: true})
	kit.Must(t, err)
	data, _, err := encoder.Encode([]byte(`"125.94"`))
	kit.Must(t, err)
	part := Value[Header]("t", data, nil)
	if got, err := s.DecodeNatural(t.Context(), part); string(got.JSON) != "125.94" {
		t.Errorf("DecodeNatural gives %s, %v, want 125.94", got.JSON, err)
	}
	if got, err := s.Decode(t.Context(), part); string(got.JSON) != `"12"` {
		t.Errorf(`Decode gives %s, %v, want "12"`, got.JSON, err)
	}
}

func TestUnknownIDIsRememberedBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var registered client.Version
		s, registry := serdeOn(t, func(string) client.Version { return registered })
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := s.Decode(cancelled, one()); !errors.Is(err, context.Canceled) {
			t.Fatalf("got %v, want the context's error", err)
		}
		for range 3 {
			if _, err := s.Decode(t.Context(), one()); !client.IsNotFound(err) || registry.requests != 1 {
				t.Fatalf("got %v after %d requests, want one that finds nothing", err, registry.requests)
			}
		}
		registered = avro(`"int"`)
		for range 3 {
			<-time.After(failureLifetime)
			if got, err := s.Decode(t.Context(), one()); string(got.JSON) != "1" || registry.requests != 2 {
				t.Fatalf("got %s, %v after %d requests, want 1 after 2", got.JSON, err, registry.requests)
			}
		}
	})
}

func TestSerdesShareTheBytesOfACacheButNoEntries(t *testing.T) {
	s, registry := serdeOn(t, func(string) client.Version { return avro(`"int"` + strings.Repeat(" ", 10_000)) })
	cache := NewCache(75_000) // room for the schemas of two of the three serdes
	a, b, c := cache.NewSerde(s.client), cache.NewSerde(s.client), cache.NewSerde(s.client)
	var requests []int
	for _, s := range []*Serde{a, b, a, c, a, b} {
		if _, err := s.Decode(t.Context(), one()); err != nil {
			t.Fatal(err)
		}
		requests = append(requests, registry.requests)
	}
	if got, want := fmt.Sprint(requests), "[1 2 2 3 3 4]"; got != want {
		t.Errorf("the registry has counted %s requests, want %s", got, want)
	}
}

func TestOnlyNewSchemasWaitForTheParsingOfAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := serdeOn(t, func(string) client.Version { return avro(`"int"`) })
		other := s.cache.NewSerde(s.client)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, first := s.Decode(ctx, one())
		_ = s.cache.parsing.Lock(t.Context())
		_, cached := s.Decode(ctx, one())
		_, waiting := other.Decode(ctx, one())
		s.cache.parsing.Unlock()
		_, later := other.Decode(t.Context(), one())
		if err := errors.Join(first, cached, later); err != nil || !errors.Is(waiting, context.DeadlineExceeded) {
			t.Errorf("the waiting call gives %v and the others %v, want only its deadline", waiting, err)
		}
	})
}

func TestReferencesAreInTheContextOfTheirSchemaAndMayFormACycle(t *testing.T) {
	ref := client.Reference{Name: "E", Subject: "e", Version: 3}
	top := avro(`{"type":"record","name":"R","fields":[{"name":"e","type":"E"}]}`, ref)
	top.Subject = ":.shop:t-value"
	answers := map[string]client.Version{
		"/schemas/ids/1":                top,
		"/subjects/:.shop:e/versions/3": avro(`{"type":"enum","name":"E","symbols":["A","B"]}`, ref),
	}
	s, _ := serdeOn(t, func(path string) client.Version { return answers[path] })
	if got, err := s.Decode(t.Context(), one()); string(got.JSON) != `{"e":"B"}` {
		t.Errorf("got %s, %v; want the symbol B", got.JSON, err)
	}
}

func TestEndlessChainOfReferencesIsRefused(t *testing.T) {
	links := 0
	s, _ := serdeOn(t, func(string) client.Version {
		links++
		return avro(`"int"`, client.Reference{Name: fmt.Sprint(links), Subject: "s", Version: links})
	})
	if _, err := s.Decode(t.Context(), one()); !errors.Is(err, schema.ErrTooLarge) {
		t.Errorf("got %v, want ErrTooLarge", err)
	}
}

func TestRulesAreNeverLeftOutSilently(t *testing.T) {
	for _, test := range []struct {
		rules              string
		writable, readable bool
	}{
		{`{"domainRules":[{"type":"ENCRYPT","mode":"WRITEREAD"}]}`, false, true},
		{`{"domainRules":[{"type":"CEL"}]}`, false, true},
		{`{"encodingRules":[{"type":"ENCRYPT_PAYLOAD","mode":"WRITEREAD"}]}`, false, false},
		{`{"domainRules":{}}`, false, false},
		{`{"domainRules":[{"mode":"WRITE","disabled":true},{"mode":"READ"}],"migrationRules":[{"mode":"UPGRADE"}]}`, true, true},
	} {
		v := avro(`"int"`)
		v.RuleSet = []byte(test.rules)
		s, _ := serdeOn(t, func(string) client.Version { return v })
		_, writing := s.Encoder(t.Context(), v, EncoderOptions{})
		_, reading := s.Decode(t.Context(), one())
		if (writing == nil) != test.writable || (reading == nil) != test.readable {
			t.Errorf("%+v: writing gives %v, reading %v", test, writing, reading)
		}
	}
}

func TestEmptyMessageWithAHeaderIsNoTombstone(t *testing.T) {
	s, _ := serdeOn(t, nil)
	v := client.Version{GUID: strings.Repeat("61", 16), Schema: client.Schema{Type: schema.Protobuf, Text: "message A {} message B {}"}}
	e, err := s.Encoder(t.Context(), v, EncoderOptions{Message: "B", InHeader: true})
	if err != nil {
		t.Fatal(err)
	}
	data, header, err := e.Encode([]byte("{}"))
	if want := "\x01aaaaaaaaaaaaaaaa\x02\x02"; err != nil || data == nil || len(data) > 0 || string(header) != want {
		t.Errorf("got %#v, %q, %v; want empty data and %q", data, header, err, want)
	}
}

func TestSchemaIsKeptAlsoIfItIsParsedAfterTheDeadline(t *testing.T) {
	ctx, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	s, _ := serdeOn(t, func(string) client.Version {
		giveUp()
		return avro(`"int"`)
	})
	for range 2 {
		if got, err := s.Decode(ctx, one()); string(got.JSON) != "1" {
			t.Fatalf("got %s, %v; want 1", got.JSON, err)
		}
	}
}

func TestUnknownIDIsNamedOnce(t *testing.T) {
	s, _ := serdeOn(t, func(string) client.Version { return client.Version{} })
	const want = "schema 1: the registry does not have it (error 40403)"
	if _, err := s.Decode(t.Context(), one()); fmt.Sprint(err) != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestTheNameOfAMessageIsThatOfItsJSON(t *testing.T) {
	const text = `syntax = "proto3"; message M { map<string, bool> m = 1; message A { int32 a = 1; } message B { string b = 1; } }`
	s, _ := serdeOn(t, func(string) client.Version {
		return client.Version{ID: 1, Schema: client.Schema{Type: schema.Protobuf, Text: text}}
	})
	// Python's serializer gives M.A the indexes [0, 1], because it counts the map's entry type.
	got, err := s.DecodeNatural(t.Context(), Value[Header]("t", []byte{0, 0, 0, 0, 1, 4, 0, 2, 8, 5}, nil))
	if string(got.JSON) != `{"a":5}` || got.Message != "M.A" {
		t.Errorf(`got %s of the message %s, %v, want {"a":5} of M.A`, got.JSON, got.Message, err)
	}
}

func TestBytesOfADecimalThatSpellANumberCauseOneWarning(t *testing.T) {
	var warnings strings.Builder
	s, _ := serdeOn(t, nil)
	price := avro(`{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}`)
	encoder, err := s.Encoder(t.Context(), price, EncoderOptions{Warnings: &warnings})
	kit.Must(t, err)
	for _, line := range []string{`2.5`, `"ab"`, `"1.5"`, `"12"`} {
		_, _, err := encoder.Encode([]byte(line))
		kit.Must(t, err)
	}
	if got := warnings.String(); !strings.Contains(got, `"1.5" is stored as 32230.93`) || strings.Count(got, "\n") != 1 {
		t.Errorf("got %q, want one warning with the stored number", got)
	}
}

func TestARecordOfAnUncertainTypeIsNotCalledBadData(t *testing.T) {
	const text = `syntax = "proto3"; message M { map<int32, M> a = 1; map<int32, M> b = 2; message A {} message B {} }`
	s, _ := serdeOn(t, func(string) client.Version {
		return client.Version{ID: 1, Schema: client.Schema{Type: schema.Protobuf, Text: text}}
	})
	// The indexes 0 2 mean A if both maps were declared before it, and B if only one was.
	_, err := s.Decode(t.Context(), Value[Header]("t", []byte{0, 0, 0, 0, 1, 4, 0, 4}, nil))
	if want := "uncertain, and may be M.A, M.B of schema 1"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got the error %v, want one with %q", err, want)
	}
}
