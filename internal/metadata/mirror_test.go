package metadata

import (
	"reflect"
	"strings"
	"testing"

	"gregor/internal/config"
)

func TestAMirrorWithALongLoginSurvivesItsSettings(t *testing.T) {
	want := &Mirror{
		Name: "m", State: MirrorPaused, Source: "a:1", SourceID: "S", Topics: "t.*", Groups: "g", Rate: 5,
		Client: map[string]string{"ssl.truststore.certificates": strings.Repeat("ü", 2*clientPartBytes)},
	}
	settings := want.Settings()
	got, err := ParseMirror("m", settings)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("the mirror is not the same after it was stored; the error is %v", err)
	}
	delete(settings, want.clientKey(1))
	if _, err := ParseMirror("m", settings); err == nil {
		t.Error("a mirror is accepted although a part of its login is missing")
	}
}

// FuzzParseMirror checks that a mirror which is accepted can be stored again without a change.
func FuzzParseMirror(f *testing.F) {
	f.Add("m", "following", "a:1", "t.*", "", "0", "e30=")
	f.Add("m", "ended", "a:1,b:2", "(", "g", "-1", "bnVsbA==")
	f.Fuzz(func(t *testing.T, name, state, source, topics, groups, rate, client string) {
		m := &Mirror{Name: name}
		first, err := ParseMirror(name, map[string]string{
			m.Key("state"): state, m.Key("source"): source, m.Key("topics"): topics, m.Key("groups"): groups, m.Key("rate"): rate,
			m.clientKey(0): client,
		})
		if err != nil {
			return
		}
		second, err := ParseMirror(name, first.Settings())
		if err != nil || !reflect.DeepEqual(first, second) {
			t.Fatalf("got %+v and the error %v, want %+v", second, err, first)
		}
	})
}

// FuzzMirroredTopic checks that the setting of a topic and a change of it have a stable text, and
// that only the state open lets clients write.
func FuzzMirroredTopic(f *testing.F) {
	f.Add((&Mirrored{Mirror: "m", State: MirrorOpen, First: 5, Stop: 6, Open: 7, Cuts: []int64{3}}).String())
	f.Add(MirrorChange{Step: StepReverse, Mirror: "m", TopicID: TextUUID{1}, Cuts: []int64{0, 9}}.String())
	f.Add(`{"State":"open","First":"damaged"}`)
	f.Add("null")
	f.Fuzz(func(t *testing.T, text string) {
		m := MirroredOf(map[string]string{config.MirrorKey: text})
		if m == nil || m.State != MirrorOpen && !m.IsClosed() {
			t.Fatalf("the setting is read as %v, which lets clients write", m)
		}
		if again := MirroredOf(map[string]string{config.MirrorKey: m.String()}); again.String() != m.String() {
			t.Fatalf("got %v, want %v", again, m)
		}
		change, err := ParseMirrorChange(text)
		if err != nil {
			return
		}
		if again, err := ParseMirrorChange(change.String()); err != nil || again.String() != change.String() {
			t.Fatalf("got %v and the error %v, want %v", again, err, change)
		}
	})
}
