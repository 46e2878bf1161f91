package dump

import (
	"encoding/binary"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"gregor"
	"gregor/internal/protocol/record"
	"gregor/internal/registry/client"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/registrytest"
	"gregor/internal/registry/schema"
	"gregor/internal/registry/serde"
	"gregor/test/kit"
)

func startWithRegistry(t *testing.T) *site {
	return start(t, gregor.ClusterConfig{SchemaRegistry: true})
}

// startOccupied starts a site whose first ids and whose version 1 of the subject item are taken.
func startOccupied(t *testing.T) *site {
	s := startWithRegistry(t)
	s.register("item", `{"type":"enum","name":"Item","symbols":["TEA"]}`)
	for i := range 8 {
		s.register(fmt.Sprint("other", i), fmt.Sprintf(`{"type":"fixed","name":"F","size":%d}`, i+100))
	}
	return s
}

func (s *site) register(subject, text string, references ...client.Reference) client.Version {
	return s.registerAs(schema.Avro, subject, text, references...)
}

func (s *site) registerAs(kind schema.Type, subject, text string, references ...client.Reference) client.Version {
	return kit.MustGet(s.registry.Register(s.t.Context(), subject, client.Schema{Type: kind, Text: text, References: references}, false))
}

func (s *site) version(subject string, number int) client.Version {
	return kit.MustGet(s.registry.Version(s.t.Context(), subject, number, false))
}

func prefixed(v client.Version, data string) []byte {
	return append(framing.Append(nil, framing.Name{ID: v.ID}), data...)
}

// decoded returns the values of partition 0, as the site's registry decodes them.
func (s *site) decoded(topic string) (values []string) {
	for _, r := range s.read(topic, 0) {
		value, err := serde.New(s.registry).Decode(s.t.Context(), serde.Value(topic, r.Value, r.Headers))
		kit.Must(s.t, err)
		values = append(values, string(value.JSON))
	}
	return values
}

const decodedOrders = `[{"item":"MILK"} "old" {"item":"TEA"}]`

// fillOrders writes a topic whose subject has three incompatible versions. The newest version has a
// reference, and is used first. No record uses the second version.
func (s *site) fillOrders() {
	kit.Must(s.t, s.registry.SetLevel(s.t.Context(), "orders-value", "NONE"))
	s.register("item", `{"type":"enum","name":"Item","symbols":["MILK","TEA"]}`)
	first := s.register("orders-value", `"string"`)
	s.register("orders-value", `"int"`)
	last := s.register("orders-value", `{"type":"record","name":"Order","fields":[{"name":"item","type":"Item"}]}`,
		client.Reference{Name: "Item", Subject: "item", Version: 1})
	kit.Must(s.t, s.registry.SetLevel(s.t.Context(), "orders-value", "FULL"))
	guid := record.Header{Key: framing.ValueHeader, Value: framing.Append(nil, kit.MustGet(framing.ParseName(last.GUID)))}
	s.create("orders", 1+len(codecs), "retention.ms", "-1")
	s.produce("orders", 0, batchOf(record.Zstd, record.Record{Value: prefixed(last, "\x00")},
		record.Record{Value: prefixed(first, "\x06old")}, record.Record{Value: []byte{2}, Headers: []record.Header{guid}}))
}

func (s *site) loadOrders(file string) {
	s.load("copy", file, "--registry", s.url).exits(0, "3 schemas under subject copy-value", "ids in 3 records", "!WARN")
	same(s.t, "the values", s.decoded("copy"), decodedOrders)
	same(s.t, "versions 1 and 2", s.version("copy-value", 1).Text+s.version("copy-value", 2).Text, `"string""int"`)
	same(s.t, "the references of version 3", s.version("copy-value", 3).References, "[{Item item 2}]")
	same(s.t, "the level", kit.MustGet(s.registry.Level(s.t.Context(), "copy-value")), "FULL")
}

func TestSchemasAreCarriedToAnotherRegistry(t *testing.T) {
	from, to, file := startWithRegistry(t), startOccupied(t), newPath(t)
	from.fillOrders()
	from.dump("orders", file, "--registry", from.url).exits(0, "4 schemas", "!WARN")
	to.loadOrders(file)
	to.load("copy", file, "--registry", to.url, "--append").exits(0, "!Registered")
	to.create("validated", 6, "retention.ms", "-1", "confluent.value.schema.validation", "true")
	to.load("validated", file, "--registry", to.url).exits(0)

	from.load("copy", file, "--registry", from.url).exits(0, "copy-value", "!Replaced", "!subject item")
	same(t, "the values in the same registry", from.decoded("copy"), decodedOrders)
}

// The sample was written by the first release that had gregor dump. It must never be written again.
func TestSampleOfFormat1IsLoaded(t *testing.T) {
	s := startOccupied(t)
	s.loadOrders(sample)
	for i := range codecs {
		s.has("copy", int32(1+i), oddRecords...)
	}
	s.hasSettings("copy", "retention.ms=-1")
}

func TestRecordsNeverSilentlyNameAWrongSchema(t *testing.T) {
	from, to, file := startWithRegistry(t), startOccupied(t), newPath(t)
	from.fillOrders()
	from.dump("orders", file).exits(0, "4 schemas", "!WARN")
	to.load("found", file).exits(1, "--registry", "--no-schemas")
	bare, bareFile := startBroker(t), newPath(t)
	bare.load("orders", file, "--no-schemas").exits(0)
	bare.dump("orders", bareFile).exits(0, "WARN The dump has no schema for 3 keys or values", "--registry")
	to.load("unknown", bareFile, "--registry", to.url).exits(0, "WARN The dump has no schema for 3")

	to.load("copy", sample).exits(1, "--registry", "--no-schemas")
	to.register("copy-value", `"boolean"`)
	to.load("copy", sample, "--registry", to.url).exits(1, "cannot be registered under subject copy-value", "--set NONE")
	to.lacks("copy")
	to.load("copy", sample, "--no-schemas").exits(0, "!Replaced")
}

func TestOnlyDataOfASchemaIsRewritten(t *testing.T) {
	from, to, file := startWithRegistry(t), startOccupied(t), newPath(t)
	own, foreign := from.register("orders-value", `"string"`), from.register("counts-value", `"long"`)
	// Each key is a long. The first two happen to be an id and three bytes that fit its schema.
	records := []record.Record{
		{Key: prefixed(own, "\x04ab"), Value: prefixed(own, "\x04ab")},
		{Key: prefixed(foreign, "\x80\x80\x01"), Value: prefixed(own, "\x7fnot a string")},
		{Key: binary.BigEndian.AppendUint64(nil, 7), Value: []byte("plain")},
	}
	from.create("orders", 1, "retention.ms", "-1")
	from.produce("orders", 0, batchOf(record.None, records...))
	from.dump("orders", file, "--registry", from.url).exits(0, "1 schema)", "no schema for 2 keys or values")
	to.load("copy", file, "--registry", to.url).exits(0, "!copy-key", "1 key or value was not replaced")
	records[0].Value = prefixed(to.version("copy-value", 1), "\x04ab")
	to.has("copy", 0, records...)
}

func TestALongIsNotTakenForAPaddedRecord(t *testing.T) {
	from, to, file := startWithRegistry(t), startOccupied(t), newPath(t)
	long := record.Record{Key: prefixed(from.register("counts-value", `"int"`), "\x02\x03\x04")}
	long.Value = binary.BigEndian.AppendUint64(long.Key, 7)
	from.create("orders", 1, "retention.ms", "-1")
	from.produce("orders", 0, batchOf(record.None, long))
	from.dump("orders", file, "--registry", from.url).exits(0, "0 schemas")
	to.load("copy", file, "--registry", to.url).exits(0)
	to.has("copy", 0, long)
}

func TestAGuessNeverDecidesWhetherAnIDIsReplaced(t *testing.T) {
	s := startWithRegistry(t)
	s.create("orders", 1, "retention.ms", "-1")
	s.produce("orders", 0, batchOf(record.None, record.Record{Key: prefixed(s.register("names-value", `"string"`), "\x04ab")}))
	s.dump("orders", newPath(t)).exits(1, "may be binary numbers", "--no-schemas", "subject orders-key")
	s.register("orders-key", `"string"`)
	s.dump("orders", newPath(t)).exits(0, "1 schema)")
}

func TestSchemasOfOtherSubjectsAreCarriedToo(t *testing.T) {
	from, to, file := startWithRegistry(t), startOccupied(t), newPath(t)
	key := prefixed(from.register("orders-key", `"string"`), "\x04ab")
	deleted := from.register("orders-value", `"int"`)
	from.register("orders-value", `"long"`)
	kit.MustGet(from.registry.Delete(t.Context(), "orders-value", 1, false))
	from.create("orders", 2, "retention.ms", "-1")
	for _, value := range [][]byte{
		prefixed(deleted, "\x02"),
		prefixed(from.register("orders-eu-value", `"boolean"`), "\x01"),
		prefixed(from.registerAs(schema.JSON, "shop.Paid", `{"type":"object"}`), `{"a":1}`),
		prefixed(from.registerAs(schema.Protobuf, "orders-B", `message A {} message B { optional int32 n = 1; }`), "\x02\x02\x08\x07"),
	} {
		from.produce("orders", 0, batchOf(record.Snappy, record.Record{Key: key, Value: value}))
	}
	from.dump("orders", file, "--registry", from.url).exits(0, "!WARN")
	to.load("copy", file, "--registry", to.url).exits(0, "subject shop.Paid", "subject copy-B", "!eu-value", "replaced in 4 keys")
	same(t, "the values", to.decoded("copy"), `[1 true {"a":1} {"n":7}]`)
	same(t, "the key", to.read("copy", 0)[0].Key, prefixed(to.version("copy-key", 1), "\x04ab"))
	same(t, "the latest version", to.version("copy-value", client.Latest).Text, `"long"`)
}

func TestBinaryKeysCostFewRequestsToTheRegistry(t *testing.T) {
	var requests atomic.Int64
	handler := registrytest.NewHandler()
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		handler.ServeHTTP(w, r)
	}))
	defer registry.Close()
	s, records := startBroker(t), randomRecords(3000, 1, 0)
	for i := range records {
		records[i].Key = binary.BigEndian.AppendUint64(nil, uint64(i)<<24)
	}
	s.create("orders", 1)
	s.produce("orders", 0, batchOf(record.None, records...))
	s.dump("orders", newPath(t), "--registry", registry.URL).exits(0, "0 schemas")
	if requests.Load() > 200 {
		t.Errorf("got %d requests, want at most 200", requests.Load())
	}
}

func TestRegistryThatRefusesEndsOnlyADumpWithSchemas(t *testing.T) {
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer registry.Close()
	s := startBroker(t)
	s.create("orders", 1)
	s.dump("orders", newPath(t), "--registry", registry.URL).exits(0, "WARN A subject of topic orders cannot be read")
	s.produce("orders", 0, batchOf(record.None, record.Record{Timestamp: -1, Value: prefixed(client.Version{ID: 4}, "data")}))
	s.dump("orders", newPath(t), "--registry", registry.URL).exits(1, "schema 4", "--no-schemas")
	s.dump("orders", newPath(t), "--registry", registry.URL, "--no-schemas").exits(0, "!WARN")
}
