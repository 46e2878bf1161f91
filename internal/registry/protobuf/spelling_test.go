package protobuf

import (
	"crypto/md5"
	_ "embed"
	"fmt"
	"testing"
)

var (
	//go:embed testdata/spellings.proto
	spellings string
	//go:embed testdata/quirks.proto
	quirks string
)

func TestUnusualSpellingsKeepTheirMeaning(t *testing.T) {
	want := meaningOf(compile(t, sourceOf(spellings)))
	p := mustParse(t, spellings)
	wantEqual(t, "compiled", meaningOf(compile(t, sourceOf(p.Text()))), want)
	wantEqual(t, "served", meaningOf(load(t, spellings)), want)
}

func TestSpacesDoNotChangeTheStoredText(t *testing.T) {
	want := mustParse(t, in3("repeated .p.N a = 1;")).Text()
	for _, text := range []string{
		in3("repeated .p\n    .N a = 1;"), in3("repeated . p. /**/ N a = 1;"), in3("repeated.p.N a = 1;"),
		"\uFEFF" + in3("repeated\f.p.N\va = 1;"),
	} {
		wantEqual(t, text, mustParse(t, text).Text(), want)
	}
}

// The sums were computed by the first release with a registry, and must never change: a client that
// sends its schema again has to get the same id.
func TestAcceptedSchemasKeepTheTextOfEarlierReleases(t *testing.T) {
	asDescriptor := func(text string) string { return descriptorOf(t, compile(t, sourceOf(text))) }
	for i, c := range []struct{ sum, text string }{
		{"c00d80f7f9690ee6", allKinds},
		{"385094c492d4e6a8", oldKinds},
		{"f770cf89b7e987fe", quirks},
		{"42cb3c9a4143981a", asDescriptor(allKinds)},
		{"1dda033467101dcb", asDescriptor(quirks)},
		{"126fa7ec2c05657a", asDescriptor(spellings)},
		{"ca601c1d109f1875", asDescriptor(editionKinds)},
		{"5dd811c50748f8e4", asDescriptor(inEdition("repeated E e = 1;"))},
		{"dd638daa42229b73", `package stream; message M {} service S { rpc Get(stream.M) returns (stream stream.M); }`},
		{"1514504a5cf38132", `syntax = "proto3"; package repeated.extend;
			message M { repeated.extend.M a = 1; extend.M b = 2; M .c = 3; }`},
	} {
		p := mustParse(t, c.text)
		texts := p.Text() + normalize(t, p)
		if sum := fmt.Sprintf("%.8x", md5.Sum([]byte(texts))); sum != c.sum {
			t.Errorf("schema %d has the sum %s, want %s:\n%s", i, sum, c.sum, texts)
		}
	}
}
