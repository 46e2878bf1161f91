package validate

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/subjects"
)

type fixedStore struct{ state *subjects.State }

func (s fixedStore) Known() *subjects.State                           { return s.state }
func (s fixedStore) Current(context.Context) (*subjects.State, error) { return s.state, nil }

const (
	avroID = iota + 1
	jsonID
	protobufID
	referrerID
	keyID
	unknownID
)

func exampleState(t testing.TB) *subjects.State {
	m := subjects.NewMachine()
	version := 0
	add := func(id int, format, text, references string, under ...string) {
		version++
		for _, subject := range under {
			place := fmt.Sprintf(`"subject":%q,"version":%d`, subject, version)
			err := m.Apply(subjects.Record{
				Key:   fmt.Appendf(nil, `{"keytype":"SCHEMA",%s,"magic":1}`, place),
				Value: fmt.Appendf(nil, `{%s,"id":%d,"schemaType":%q,"references":[%s],"schema":%q}`, place, id, format, references, text),
			})
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	add(avroID, "AVRO", `{"type":"record","name":"a.Order","fields":[{"name":"n","type":"int"},{"name":"s","type":"string"}]}`,
		"", "t-value", "a.Order")
	add(jsonID, "JSON", `{"title":"Note"}`, "", "t-value", "t-Note")
	add(protobufID, "PROTOBUF", `syntax = "proto3"; package p; message A {}
		message B { map<int32, A> m = 1; message C {} message D {} }`, "", "p.B.C")
	add(referrerID, "AVRO", `{"type":"record","name":"Cart","fields":[{"name":"o","type":"a.Order"}]}`,
		`{"name":"a.Order","subject":"a.Order","version":1}`, "Cart")
	add(keyID, "JSON", `{}`, "", "t-key")
	return m.State()
}

func withID(id int32, data ...byte) []byte {
	return append(framing.Append(nil, framing.Name{ID: id}), data...)
}

func rulesWith(strategy metadata.SubjectStrategy) *metadata.Validation {
	return metadata.ValidationOf("t", map[string]string{
		metadata.KeyValidationKey: "true", metadata.ValueValidationKey: " TRUE", metadata.ValueStrategyKey: string(strategy),
	})
}

func batchOf(codec record.Codec, records ...record.Record) record.Batch {
	b := record.NewBuilder(record.BuilderOptions{Codec: codec})
	for _, r := range records {
		b.Append(0, r.Key, r.Value, r.Headers...)
	}
	return b.Build()
}

func value(data []byte, headers ...[]byte) record.Record {
	r := record.Record{Value: data, Headers: []record.Header{{Key: framing.ValueHeader + "2", Value: withID(avroID)}}}
	for _, h := range headers {
		r.Headers = append(r.Headers, record.Header{Key: framing.ValueHeader, Value: h})
	}
	return r
}

func TestRecordsPassOnlyWithASchemaOfTheirSubject(t *testing.T) {
	state := exampleState(t)
	v := New(fixedStore{state})
	defer v.Close()
	guid := func(id int32) []byte {
		return framing.Append(nil, framing.Name{IsGUID: true, GUID: state.FirstUse(subjects.DefaultContext, id).GUID})
	}
	text := []byte("some text")
	type example struct {
		name   string
		record record.Record
		reason string // why the record is refused; empty if it is accepted
	}
	// The first example of each strategy is valid. Each other example is tested in a batch between
	// two copies of that valid record.
	for strategy, examples := range map[metadata.SubjectStrategy][]example{
		metadata.ByTopicName: {
			{"a header with a guid", value(text, guid(avroID)), ""},
			{"a header with an id", value(text, withID(jsonID)), ""},
			{"prefixes", record.Record{Key: withID(keyID), Value: withID(avroID)}, ""},
			{"a guid as the prefix", value(guid(jsonID)), ""},
			{"null", value(nil, text), ""},
			{"bare Avro that begins like an id", value([]byte("\x00\x06abc"), guid(avroID)), ""},
			{"empty", value([]byte{}), "The value does not begin with"},
			{"text", value(text), "The value does not begin with"},
			{"another subject", value(withID(keyID)), "id 5, which is not registered under the subject t-value"},
			{"a wrong key", record.Record{Key: withID(avroID)}, "The key names the schema id 1"},
			{"a key with the header of the value",
				record.Record{Key: text, Headers: value(nil, guid(keyID)).Headers}, "The key does not begin"},
			{"a wrong prefix with a header for Avro", value(withID(unknownID), guid(avroID)), "The value names the schema id 6"},
			{"a wrong prefix with a header for JSON", value(withID(keyID), guid(jsonID)), "The value names the schema id 5"},
			{"a wrong header with a good prefix", value(withID(avroID), guid(keyID)), "The header __value_schema_id names the schema guid"},
			{"a header of another topic before its own", value(text, guid(keyID), guid(avroID)), ""},
			{"a wrong last header", value(text, guid(avroID), nil), "The header"},
		},
		metadata.ByRecordName: {
			{"a nested message", value(withID(protobufID, 4, 2, 0)), ""},
			{"its indexes in a header", value(text, append(guid(protobufID), 4, 2, 0)), ""},
			{"a record with a reference", value(withID(referrerID)), ""},
			{"another message", value(withID(protobufID, 0)), "not registered under the subject p.A"},
			// Python's serializer gives these indexes to C, but Java's consumers would read a D.
			{"an uncertain message", value(withID(protobufID, 4, 2, 2)), "not registered under the subject p.B.D"},
			{"no such message", value(withID(protobufID, 2, 8)), "no message"},
			{"another subject", value(withID(jsonID)), "not registered under the subject Note"},
			{"no title", value(withID(keyID)), "no name"},
			{"an unknown id", value(withID(unknownID)), "id 6, which is not registered."},
		},
		metadata.ByTopicRecordName: {
			{"a title", value(withID(jsonID)), ""},
			{"another subject", value(withID(avroID)), "not registered under the subject t-a.Order"},
		},
		"com.example.Own": {
			{"null", value(nil), ""},
			{"any schema", value(withID(avroID)), "unknown subject name strategy"},
		},
	} {
		for _, e := range examples {
			for codec := record.None; codec.Valid(); codec++ {
				final, err := v.Check(rulesWith(strategy), batchOf(codec, examples[0].record, e.record, examples[0].record))
				if e.reason == "" && err == nil && final {
					continue
				}
				bad, ok := errors.AsType[*record.RecordErrors](err)
				if !ok || e.reason == "" || bad.Total != 1 || bad.Records[0].Index != 1 ||
					!strings.Contains(bad.Records[0].Reason, e.reason) {
					t.Errorf("%s, %s, %v: got %v, want %q for record 1", strategy, e.name, codec, err, e.reason)
				} else if final == strings.Contains(err.Error(), "not registered") {
					t.Errorf("%s: final is %v after %v", e.name, final, err)
				}
			}
		}
	}
}

func TestNoIDPassesWithoutAState(t *testing.T) {
	v := New(OtherRegistry{})
	defer v.Close()
	for _, strategy := range []metadata.SubjectStrategy{metadata.ByTopicName, metadata.ByRecordName} {
		final, err := v.Check(rulesWith(strategy), batchOf(record.None, value(withID(avroID))))
		if final || err == nil {
			t.Errorf("%s: got %v, %v; want an error that is not final", strategy, final, err)
		}
	}
}

func TestAllocationsDoNotGrowWithTheRecords(t *testing.T) {
	v := New(fixedStore{exampleState(t)})
	defer v.Close()
	var good, bad []record.Record
	for i := range int32(10_000) {
		good = append(good, value(withID(avroID+i%2)))
		bad = append(bad, value(withID(unknownID+i)))
	}
	rules := rulesWith(metadata.ByTopicName)
	for limit, batch := range map[float64]record.Batch{0: batchOf(record.None, good...), 20 * maxRefused: batchOf(record.None, bad...)} {
		if n := testing.AllocsPerRun(2, func() { _, _ = v.Check(rules, batch) }); n > limit {
			t.Errorf("%v allocations, want at most %v", n, limit)
		}
	}
}

// FuzzCheck validates arbitrary batches. If a batch is accepted, the schema that a consumer would
// use for each value must be registered under the topic's subject.
func FuzzCheck(f *testing.F) {
	state := exampleState(f)
	v := New(fixedStore{state})
	defer v.Close()
	f.Add([]byte(batchOf(record.None, value(withID(avroID)), value([]byte("\x00\x06abc"), withID(avroID)))))
	f.Add([]byte(batchOf(record.Snappy, value(withID(protobufID, 4, 2, 0)))))
	f.Fuzz(func(t *testing.T, in []byte) {
		batch, _, err := record.Next(in)
		if err != nil {
			return
		}
		_, _ = v.Check(rulesWith(metadata.ByRecordName), batch) // must not panic
		if _, err := v.Check(rulesWith(metadata.ByTopicName), batch); err != nil {
			return
		}
		for r := range batch.Records() {
			front := r.Value
			for _, h := range r.Headers {
				if h.Key == framing.ValueHeader {
					front = h.Value
				}
			}
			if name, _, _ := framing.Cut(front); r.Value != nil && !state.Registered("t-value", name) {
				t.Fatalf("%+v has passed", r)
			}
		}
	})
}
