package console

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

func TestAnExportHasAllMatches(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3, keepOld)
	names := s.write(0, 3000, 3)
	s.expectValues(logRecords+"&export=json&where=value.n>9", names[10:]...)
	s.expectValues(logRecords+"&export=csv&to=2026-01-31T14:01", names[:60]...)
	s.expectValues(logRecords + "&export=json&text=absent")
	kit.Produce(t, s.producer,
		&kgo.Record{
			Topic: "log", Key: []byte("007"), Value: []byte("=1+1"), Timestamp: firstOfLog, Headers: []kgo.RecordHeader{{Key: "h"}},
		},
		&kgo.Record{Topic: "log", Value: []byte{1, 2}, Timestamp: firstOfLog})
	want := "\ufeffpartition,offset,timestamp,key,value,headers,key_format,value_format,transaction\r\n" +
		`0,1000,2026-01-31T14:00:00.000Z,"'007","'=1+1","[{""key"":""h"",""value"":null}]",text,text,` + "\r\n" +
		`0,1001,2026-01-31T14:00:00.000Z,"","AQI=","",null,base64,` + "\r\n"
	resp, got := get(t, s.base+logRecords+"&export=csv&from=offset&at=1000")
	if got != want || resp.Header.Get("Content-Disposition") != `attachment; filename="log.csv"` {
		t.Errorf("got %q with %v, want %q", got, resp.Header, want)
	}
}

func TestAnExportThatBreaksOffDoesNotLookComplete(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.fill(200)
	packer := kit.Client(t, s.Addr, kgo.ProducerBatchMaxBytes(32<<20), kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	kit.Produce(t, packer, &kgo.Record{Topic: "log", Value: make([]byte, 17<<20)})
	for _, format := range []string{"json", "csv"} {
		resp, err := http.Get(s.base + logRecords + "&export=" + format)
		kit.Must(t, err)
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err == nil || !strings.Contains(string(body), "\n\"THIS EXPORT IS INCOMPLETE") {
			t.Errorf("the %s export ends with the error %v after %q", format, err, body[max(0, len(body)-300):])
		}
	}
	s.expect(http.StatusBadGateway, logRecords+"&export=csv&from=offset&at=200", "offsets 200 to 200")
	s.expect(http.StatusOK, logRecords+"&text=absent", "The search is incomplete.", "offsets 200 to 200")
}

func TestStalledDownloadsHoldUpNeitherSearchesNorTheBroker(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, keepOld)
	s.fill(40_000)
	s.write(0, 1, 1)
	for range 2 {
		resp, err := http.Get(s.base + logRecords + "&export=json")
		kit.Must(t, err)
		defer resp.Body.Close()
	}
	s.expect(http.StatusTooManyRequests, logRecords+"&export=json", "other exports")
	s.expect(http.StatusOK, logRecords, "v0")
	kit.Must(t, s.Stop())
}

func TestAnExportFailsIfItsFilterLacksASchema(t *testing.T) {
	t.Parallel()
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
	}))
	t.Cleanup(registry.Close)
	for status, settings := range map[int][]string{
		http.StatusForbidden:  {"web.console.schema.registry.url=" + registry.URL},
		http.StatusBadRequest: nil,
		http.StatusOK:         {withRegistry}, // An unknown id is bad data.
	} {
		s := newSite(t, 1, settings...)
		kit.Produce(t, s.producer, &kgo.Record{Topic: "log", Key: []byte("v0"), Value: []byte{0, 0, 0, 0, 7, 84}})
		for _, query := range []string{"where=value>1", "text=42"} {
			s.expect(status, logRecords+"&export=json&"+query)
		}
		for _, query := range []string{"", "key=v0", "where=offset==0", "text=T&value-as=text"} {
			s.expectValues(logRecords+"&export=json&"+query, "v0")
		}
	}
}

func TestASearchThatLacksASchemaDoesNotLookComplete(t *testing.T) {
	t.Parallel()
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/schemas/ids/1":
			http.Error(w, `{"error_code":40403}`, http.StatusNotFound)
		case "/schemas/ids/2":
			w.WriteHeader(http.StatusForbidden)
		case "/schemas/ids/3":
			fmt.Fprint(w, `{"schema":"\"E\"","references":[{"name":"E","subject":"lost","version":1}]}`)
		case "/subjects/lost/versions/1":
			http.Error(w, `{"error_code":40401}`, http.StatusNotFound)
		default:
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(registry.Close)
	reasons := []string{"Forbidden", "version 1 of lost", "not available"}
	s := newSite(t, len(reasons), "web.console.schema.registry.url="+registry.URL)
	for p, reason := range reasons {
		// The first record is bad data, which must not hide the trouble with the second.
		for _, id := range []int{1, p + 2} {
			kit.Produce(t, s.producer, &kgo.Record{Topic: "log", Partition: int32(p), Value: []byte{0, 0, 0, 0, byte(id), 84}})
		}
		page := fmt.Sprint(logRecords, "&from=oldest&partition=", p)
		s.expect(http.StatusOK, page+"&where=value>1", "The search is incomplete.", reason)
		s.expect(http.StatusOK, page+"&where=offset>1", "reached the end")
		if resp, body := get(t, s.base+page+"&where=value>1&export=json"); resp.StatusCode == http.StatusOK {
			t.Errorf("an export that meets %q looks complete: %s", reason, body)
		}
	}
}

func TestASearchWithoutARegistryDoesNotSilentlyTakeShortRecordsForNumbers(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	kit.Produce(t, s.producer, &kgo.Record{Topic: "log", Value: []byte("\x00\x00\x00\x00\x01\x04ab")})
	page := logRecords + "&from=oldest&where="
	s.expect(http.StatusOK, page+"value.n>1", "The search is incomplete.", "has no schema registry")
	s.expect(http.StatusBadRequest, page+"value.n>1&export=json", "may have a schema")
	s.expect(http.StatusOK, page+"value>1", "The search is incomplete.", "may have a schema")
	s.expect(http.StatusBadRequest, logRecords+"&text=ab&export=json", "offset 0 of partition 0", "may have a schema")
	s.expect(http.StatusBadRequest, page+"value>1&export=json", "may have a schema")
	s.expect(http.StatusOK, page+"value>1&export=json&value-as=long", "long")
	s.expect(http.StatusOK, logRecords+"&text=ab&export=json&value-as=text", "AAAAAAEEYWI=")
	s.expect(http.StatusOK, logRecords+"&text=ab&export=json&value-as=long")
}

func TestASearchWarnsOfUncertainTypes(t *testing.T) {
	t.Parallel()
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"schemaType":"PROTOBUF","schema":%q}`, `syntax = "proto3"; message Event { map<string, string> labels = 1;
			message Paid { int32 paid = 1; } message Refunded { int32 refunded = 1; } }`)
	}))
	t.Cleanup(registry.Close)
	s := newSite(t, 1, "web.console.schema.registry.url="+registry.URL)
	kit.Produce(t, s.producer, &kgo.Record{Topic: "log", Value: []byte{0, 0, 0, 0, 1, 4, 0, 2, 8, 5}})
	s.expect(http.StatusOK, logRecords+"&from=oldest&where=value.paid>1", "The search is incomplete.", "an uncertain Protobuf type")
	for _, where := range []string{"value.paid>9", "value.paid>1"} {
		s.expect(http.StatusBadRequest, logRecords+"&export=json&where="+where, "Protobuf type is uncertain")
	}
}

func TestAnExportSaysWhyItWasInterrupted(t *testing.T) {
	t.Parallel()
	for reason, interrupt := range map[string]func(*site){
		"the broker is stopping":   func(s *site) { kit.Must(t, s.Stop()) },
		"topic log does not exist": func(s *site) { post(t, s.base+"/topic?name=log", "action=delete-topic", "confirm=log") },
	} {
		s, _ := slowSite(t)
		resp, err := http.Get(s.base + logRecords + "&export=json&text=name")
		kit.Must(t, err)
		interrupt(s)
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if want := "INCOMPLETE: " + reason; err == nil || !strings.Contains(string(body), want) {
			t.Errorf("the export ends with the error %v after %q, want %q", err, body, want)
		}
	}
}
