package search

import (
	"testing"

	"gregor/internal/admin/records/codec"
	"gregor/internal/admin/records/scan"
	"gregor/test/kit"
)

func TestASearchKnowsWhenAGuessedNumberDecides(t *testing.T) {
	decoder := kit.MustGet(codec.NewDecoder(t.Context(), nil, "log", "", ""))
	defer decoder.Close()
	for _, c := range []struct {
		query        Query
		format, data string
		want         bool
	}{
		{Query{Where: "value > 100"}, "double", "1.5", true},
		{Query{Key: []byte("4609434218613702656")}, "double", "1.5", true}, // the same bytes as a long
		{Query{Text: []byte("ab")}, "long", "24930", true},                 // "ab" after six zero bytes
		{Query{Where: "value > 100"}, "long", "42", false},
		{Query{Key: []byte("42")}, "long", "42", false},
		{Query{}, "double", "1.5", false},
	} {
		d := &Decoded{Record: &scan.Record{}}
		d.Key = kit.MustGet(codec.EncodeNumber(c.format, c.data))
		d.Value = d.Key
		d.KeyPart, d.ValuePart = decoder.Decode(d.Record.Record)
		m := kit.MustGet(c.query.matcher())
		isMatch := kit.MustGet(m.matches(d))
		if doubt := m.guesses(d, isMatch).doubt(); (doubt != "") != c.want {
			t.Errorf("%+v: got the doubt %q", c, doubt)
		}
	}
}
