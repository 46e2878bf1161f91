package javaregex

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// testdata/matches.txt lists what java.util.regex matches. The results must be the same, or a tool
// could delete topics that Kafka's tool would keep.
func TestMatchesWhatJavaMatches(t *testing.T) {
	text, err := os.ReadFile("testdata/matches.txt")
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
	names := strings.Fields(strings.TrimPrefix(lines[1], "# names:"))
	if len(names) < 20 || len(lines) < 300 {
		t.Fatalf("%d names, %d lines", len(names), len(lines))
	}
	for _, line := range lines[2:] {
		pattern, want, _ := strings.Cut(line, "\t")
		p, err := Compile(pattern)
		if err != nil || want == "!" {
			if (err != nil) != (want == "!") {
				t.Errorf("%s: %v; Java: %s", pattern, err, want)
			}
			continue
		}
		searcher, err := NewSearcher(pattern)
		if err != nil {
			t.Fatal(err)
		}
		var found []string
		for _, name := range names {
			ok, err := p.Matches(name)
			if err != nil {
				t.Errorf("%s on %s: %v", pattern, name, err)
			}
			if p.Linear() != "" && regexp.MustCompile(`\A(?:`+p.Linear()+`)\z`).MatchString(name) != ok {
				t.Errorf("%s on %s: %s says the opposite", pattern, name, p.Linear())
			}
			if inPart, _, err := searcher.Backtrack(name, 1e6); ok && !inPart {
				t.Errorf("%s matches %s, but a search finds nothing: %v", pattern, name, err)
			}
			if ok {
				found = append(found, name)
			}
		}
		if got := strings.Join(found, " "); got != want {
			t.Errorf("%s matches %q, in Java %q", pattern, got, want)
		}
	}
}

func TestSplitCutsAsJavaDoes(t *testing.T) {
	for _, test := range []struct {
		pattern, text string
		want          []string
	}{
		{",", "a,b,,c,,", []string{"a", "b", "", "c"}},
		{",", "", []string{""}},
		{",", ",", nil},
		{",", ",a", []string{"", "a"}},
		{"[,;]+", "a,;b", []string{"a", "b"}},
		{"", "ab", []string{"a", "b"}},
		{"a*", "ab", []string{"", "", "b"}},
		{"(?<=;)", "a;b;", []string{"a;", "b;"}},
		{`\R`, "a\r\nb\nc", []string{"a", "b", "c"}},
		{"ä", "1ä2", []string{"1", "2"}},
	} {
		s, err := CompileSeparator(test.pattern)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := s.Split(test.text); err != nil || !slices.Equal(got, test.want) {
			t.Errorf("%q by %q: %q, %v, want %q", test.text, test.pattern, got, err, test.want)
		}
	}
}

// Some patterns take exponential time with backtracking. If Go's regexp package supports such a
// pattern, the match finishes normally. Otherwise it ends with a timeout error.
func TestSlowPatternsFinishOrTimeOut(t *testing.T) {
	text := strings.Repeat("a", 60)
	p, err := Compile("(a+)+b")
	if err != nil {
		t.Fatal(err)
	}
	if ok, err := p.Matches(text); ok || err != nil || p.Linear() == "" {
		t.Error(ok, err)
	}
	if p, err = Compile(`(?:(a+)\1?)+b`); err != nil {
		t.Fatal(err)
	}
	p.full.MatchTimeout = time.Millisecond
	if ok, err := p.Matches(text); ok || err == nil || !strings.Contains(err.Error(), "takes too long") {
		t.Error(ok, err)
	}
}

func FuzzCompile(f *testing.F) {
	for _, seed := range []string{
		"a", "(?!ord).*", "[a-z&&[^a]]", `\p{Alnum}+`, `\Q.\E`, "(?<n>a)\\k<n>", "a{2,3}+", "(?x: a # b\n)", "[&&a]", `\`, "(?x)[a- ",
	} {
		f.Add(seed, "abc")
	}
	f.Fuzz(func(t *testing.T, pattern, text string) {
		if len(pattern) > 100 || len(text) > 20 {
			return
		}
		if p, err := Compile(pattern); err == nil {
			_, _ = p.Matches(text)
		}
		if s, err := CompileSeparator(pattern); err == nil {
			_, _ = s.Split(text)
		}
	})
}
