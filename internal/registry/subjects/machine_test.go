package subjects

import (
	"crypto/md5"
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"gregor/internal/registry/framing"
)

// topic is a fake schemas topic: its records, and the registry state machine that has applied them.
type topic struct {
	*Machine
	log []Record
}

// load reads lines of the form "KEY => VALUE", or only "KEY" for a tombstone.
func load(lines ...string) *topic {
	t := &topic{Machine: NewMachine()}
	for _, line := range lines {
		key, value, hasValue := strings.Cut(line, " => ")
		r := Record{Key: []byte(key)}
		if hasValue {
			r.Value = []byte(value)
		}
		t.append(r)
	}
	return t
}

func (t *topic) append(r Record) {
	r.Offset = int64(len(t.log))
	t.log = append(t.log, r)
	_ = t.Apply(r) // an invalid record is skipped; tests check that through Counts
}

// change calls fill to build a batch, appends the batch's records to the topic, and returns them as
// text lines. If the registry must first write records that repair its state, change appends those
// and calls fill again.
func (t *topic) change(fill func(*State, *Batch)) (lines []string) {
	for range 100 {
		batch := t.State().NewBatch()
		fill(t.State(), batch)
		decision := batch.Decision()
		for _, r := range decision.Records {
			t.append(r)
			lines = append(lines, strings.TrimSuffix(fmt.Sprintf("%s => %s", r.Key, r.Value), " => "))
		}
		if !decision.Partial {
			return lines
		}
	}
	panic("the repairs do not end")
}

func wantLines(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func versionsOf(s *State) (lines []string) {
	for v := range s.VersionsInScope(GlobalContext, All) {
		lines = append(lines, fmt.Sprintf("%s/%d id=%d %s deleted=%t", v.Subject, v.Number, v.ID, v.Text, v.Deleted))
	}
	return lines
}

func schemaLine(subject string, version, id int, text string) string {
	return fmt.Sprintf(
		`{"keytype":"SCHEMA","subject":%q,"version":%d,"magic":1} => {"subject":%[1]q,"version":%d,"id":%d,"schema":%q,"deleted":false}`,
		subject, version, id, text)
}

func TestRecordsAreThoseOfConfluent(t *testing.T) {
	got := load().change(func(_ *State, b *Batch) {
		b.Put(&Version{Subject: ":.c:a", Number: 1, ID: 2, Schema: Schema{Type: "AVRO", Text: "x"}})
		b.SetConfig(DefaultContext, Config{Level: "FULL"})
		b.SetMode("<ä\"\n\x1f😀/", Import)
	})
	wantLines(t, got,
		`{"keytype":"CONTEXT","tenant":"default","context":".c","magic":0} => {"tenant":"default","context":".c"}`,
		schemaLine(":.c:a", 1, 2, "x"),
		`{"keytype":"CONFIG","magic":0} => {"compatibilityLevel":"FULL"}`,
		`{"keytype":"MODE","subject":"<ä\"\n\u001F\uD83D\uDE00/","magic":0} => {"subject":"<ä\"\n\u001f😀/","mode":"IMPORT"}`)
}

func TestRemovalRetiresTheIDAndDeletesEveryKey(t *testing.T) {
	const old, karapace = `{"keytype":"SCHEMA","subject":"a","version":1,"magic":0}`,
		`{"subject": "a", "version": 1, "magic": 1, "keytype": "SCHEMA"}`
	const value = ` => {"id":9,"schema":"\"string\""}`
	got := load(old+value, karapace+value).change(func(s *State, b *Batch) { b.Remove(s.Version("a", 1, All)) })
	wantLines(t, got,
		`{"keytype":"DELETE_SUBJECT","subject":":.__GLOBAL:__retired_id/./9","magic":0} => `+
			`{"subject":":.__GLOBAL:__retired_id/./9","version":1,"retired":{"context":".","id":9,"guid":"095d71cf-1255-6b9d-5e33-0ad575b3df5d"}}`,
		old, karapace, `{"keytype":"SCHEMA","subject":"a","version":1,"magic":1}`)
}

func TestRewritingKeepsTextsAndUnknownFields(t *testing.T) {
	const key, oldKey = `{"keytype":"SCHEMA","subject":"a","version":1,"magic":1}`, `{"keytype":"CONFIG","subject":null,"magic":0}`
	topic := load(key+` => {"id":1,"new":[1],"metadata":{"newer":2},"schema":" x "}`, oldKey+` => {"compatibilityLevel":"NONE","new":3}`)
	got := topic.change(func(s *State, b *Batch) {
		b.Put(s.Version("a", 1, All).SoftDeleted())
		b.SetConfig(DefaultContext, s.Config("a"))
	})
	wantLines(t, got,
		key+` => {"subject":"a","version":1,"id":1,"schema":" x ","deleted":true,"new":[1],"metadata":{"newer":2}}`,
		oldKey, `{"keytype":"CONFIG","magic":0} => {"compatibilityLevel":"NONE","new":3}`)
}

func TestRedpandasValuesCountOnlyAtTheirOffset(t *testing.T) {
	s := load(
		`{"keytype":"SCHEMA","subject":"a","version":1,"magic":1,"seq":0,"node":0} => {"id":1,"schema":"winner"}`,
		`{"keytype":"SCHEMA","subject":"a","version":1,"magic":1,"seq":0,"node":1} => {"id":1,"schema":"loser"}`,
		`{"keytype":"SCHEMA","subject":"b","version":1,"magic":1,"seq":2,"node":1} => {"id":2,"schema":"removed"}`,
		`{"keytype":"DELETE_SUBJECT","subject":"a","magic":0,"seq":3,"node":0} => {"subject":"a"}`,
		`{"keytype":"SCHEMA","subject":"b","version":1,"magic":1,"seq":2,"node":1}`,
		`{"keytype":"NOOP","magic":0}`,
	).State()
	wantLines(t, versionsOf(s), "a/1 id=1 winner deleted=true")
	if got := s.Counts(); got != (Counts{Schemas: 1}) {
		t.Errorf("got %+v, want one schema and nothing skipped", got)
	}
}

func TestCopyOfRedpandasTopicWithOtherOffsetsKeepsItsIDs(t *testing.T) {
	for seq, skipped := range map[int]int{0: 0, 2: 1} {
		moved := fmt.Sprintf(`{"keytype":"SCHEMA","subject":"a","version":1,"magic":1,"seq":%d,"node":0} => {"id":7,"schema":"x"}`, seq)
		s := load(`{"keytype":"NOOP","magic":0}`, moved).State()
		if s.Counts() != (Counts{Skipped: skipped}) || s.HighestID(DefaultContext) != 7 {
			t.Errorf("seq %d: got %+v and highest id %d, want %d skipped and 7", seq, s.Counts(), s.HighestID(DefaultContext), skipped)
		}
	}
}

func damagedLines() []string {
	return []string{
		``,
		`not JSON => {}`,
		`order-1 => {"id":2147483647}`,
		`{"keytype":"ASSOC","magic":0} => {"id":99}`,
		`{"keytype":"SCHEMA","subject":"a","version":0,"magic":1} => {"id":2,"schema":"y"}`,
		`{"keytype":"SCHEMA","subject":"a","version":2,"magic":2} => {"id":2,"schema":"y"}`,
		`{"keytype":"SCHEMA","subject":"a","version":1,"magic":1} => {"id":40,"schema":"cut`,
		`{"keytype":"CONFIG","magic":0} => {"compatibilityLevel":"SIDEWAYS"}`,
		`{"keytype":"MODE","magic":0} => {}`,
		`{"keytype":"DELETE_SUBJECT","subject":"a","magic":0} => {}`,
		schemaLine("b", 1, 1, "another"),
	}
}

func TestDamagedRecordsAreSkippedAndKeepTheirIDs(t *testing.T) {
	s := load(append([]string{schemaLine("a", 1, 1, "x")}, damagedLines()...)...).State()
	wantLines(t, versionsOf(s), "a/1 id=1 x deleted=false")
	if want := (Counts{1, 1, 1, len(damagedLines())}); s.Counts() != want || s.HighestID(DefaultContext) != 40 {
		t.Errorf("got %+v and highest id %d, want %+v and 40", s.Counts(), s.HighestID(DefaultContext), want)
	}
}

func TestRepairsCorrectAReaderThatSawOnlyTheConflictingSchema(t *testing.T) {
	intruder := schemaLine("a", 1, 1, "intruder")
	repairs := load(schemaLine("a", 1, 1, "owner"), intruder).change(func(_ *State, b *Batch) { b.SetMode("a", ReadOnly) })
	wantLines(t, versionsOf(load(append([]string{intruder}, repairs...)...).State()), "a/1 id=1 owner deleted=false")
}

func TestOneIDMayHaveSeveralLayouts(t *testing.T) {
	s := load(schemaLine("a", 1, 1, `{"a":1,"b":2}`), schemaLine("b", 1, 1, `{"b": 2, "a": 1}`)).State()
	if got := s.Counts(); got != (Counts{2, 2, 1, 0}) {
		t.Errorf("got %+v, want two versions of one schema", got)
	}
}

func TestLostIDsAreRecordedByTheNextChange(t *testing.T) {
	old := load(schemaLine("a", 1, 1, "x"), schemaLine(":.c:a", 1, 5, "y")).State()
	shorter := load(schemaLine("a", 1, 1, "x"))
	shorter.ReserveIDsOf(old)
	restarted := load(shorter.change(func(_ *State, b *Batch) { b.SetMode("a", ReadOnly) })...).State()
	guid, _ := restarted.Retired(":.c:", 5)
	if guid != md5.Sum([]byte("y")) || restarted.HighestID(":.c:") != 5 || restarted.HighestID(DefaultContext) != 0 {
		t.Errorf("got guid %s and highest id %d, want only id 5 retired with its guid", guid, restarted.HighestID(":.c:"))
	}
}

func TestTheGUIDCoversAllAttachments(t *testing.T) {
	v := load(
		`{"keytype":"SCHEMA","subject":"a","version":1,"magic":1} => {"id":1,"schema":"x","references":[{"name":"n","subject":"s","version":2}],`+
			`"metadata":{"sensitive":["z"],"properties":{"\uFF01":"2","😀":"1"},"tags":{"p":["u","t"]}},`+
			`"ruleSet":{"domainRules":[{"name":"r","type":"CEL","expr":"e","disabled":true}],"enableAt":"ALL"}}`).State().Version("a", 1,
		All)
	want := GUID(md5.Sum([]byte("x" + "ns\x00\x00\x00\x02" + "\x01ptu😀1\uFF012z" + "\x01rTRANSFORMWRITEREADCELe\x01ALL")))
	if v.GUID != want {
		t.Errorf("got %s, want %s", v.GUID, want)
	}
}

func TestRegisteredDoesNotAllocate(t *testing.T) {
	s := load(schemaLine("a", 1, 1, "x"), schemaLine("b", 1, 2, "y"),
		`{"keytype":"CONFIG","subject":"c","magic":0} => {"alias":"a"}`).State()
	id, guid := framing.Name{ID: 1}, framing.Name{GUID: md5.Sum([]byte("x")), IsGUID: true}
	for subject, want := range map[string]bool{"a": true, "b": false, "c": true, "": false, ":.x:a": false} {
		allocations := testing.AllocsPerRun(10, func() {
			if s.Registered(subject, id) != want || s.Registered(subject, guid) != want {
				t.Fatalf("subject %q: want %t for the id and the guid", subject, want)
			}
		})
		if allocations != 0 {
			t.Errorf("subject %q: got %v allocations, want none", subject, allocations)
		}
	}
}

// FuzzApply loads arbitrary records into the schemas topic. The registry may then append corrective
// records (see State.Repairs). It must append only finitely many, and they must not change any
// schema version.
func FuzzApply(f *testing.F) {
	for _, line := range damagedLines() {
		f.Add(schemaLine("a", 1, 1, "x") + "\n" + line + "\n" + `{"keytype":"CLEAR_SUBJECT","subject":":.c:"} => {}`)
	}
	f.Fuzz(func(t *testing.T, lines string) {
		topic := load(strings.Split(lines, "\n")...)
		before := topic.State()
		topic.change(func(s *State, b *Batch) {
			for _, context := range s.Contexts() {
				b.SetConfig(context, s.Config(context))
			}
		})
		wantLines(t, versionsOf(topic.State()), versionsOf(before)...)
		if got := topic.State().Counts(); got != before.Counts() {
			t.Errorf("got %+v after the repairs, want %+v", got, before.Counts())
		}
	})
}

// FuzzSchemaDecoder checks that the fast path decodes the same value as the JSON library.
func FuzzSchemaDecoder(f *testing.F) {
	f.Add(`{"id":1,"schema":"\"ä\\\n","deleted":false}`)
	f.Add(`{"id":1,"schema":"\t\u00e4","deleted":true}`)
	f.Add(`{"metadata":{"a":1,"schema":"inner","deleted":true},"schema":"outer","deleted":true}`)
	f.Add(`{"schema":"first","schema":"second","deleted":true}`)
	f.Fuzz(func(t *testing.T, value string) {
		var want schemaValue
		wantErr := decode([]byte(value), &want)
		got, err := new(schemaDecoder).decode([]byte(value))
		if (err == nil) != (wantErr == nil) || err == nil && !reflect.DeepEqual(*got, want) {
			t.Errorf("got %+v and %v, want %+v and %v", got, err, want, wantErr)
		}
	})
}

// BenchmarkLoad applies 100,000 schemas of about 500 bytes.
func BenchmarkLoad(b *testing.B) {
	fields := strings.Repeat(`{"name":"some_field","type":["null","string"]},`, 9)
	records := make([]Record, 100_000)
	for i := range records {
		text := fmt.Sprintf(`{"type":"record","name":"Record%d","fields":[%s{"name":"z","type":"int"}]}`, i, fields)
		key, value, _ := strings.Cut(schemaLine(fmt.Sprintf("topic-%d-value", i%20_000), i/20_000+1, i+1, text), " => ")
		records[i] = Record{Key: []byte(key), Value: []byte(value)}
	}
	before := liveMB()
	var m *Machine
	b.ReportAllocs()
	for b.Loop() {
		m = NewMachine()
		for _, r := range records {
			if err := m.Apply(r); err != nil {
				b.Fatal(err)
			}
		}
	}
	b.ReportMetric(liveMB()-before, "live-MB")
	runtime.KeepAlive(m)
	runtime.KeepAlive(records)
}

func liveMB() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc) / 1e6
}
