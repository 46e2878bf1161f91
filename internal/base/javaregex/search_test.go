package javaregex

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func drawPattern(t *rapid.T, depth int) string {
	pick := func(choices string) string { return rapid.SampledFrom(strings.Split(choices, " ")).Draw(t, "choice") }
	var pattern strings.Builder
	for range rapid.IntRange(1, 3).Draw(t, "items") {
		if depth > 0 && rapid.Bool().Draw(t, "group") {
			fmt.Fprintf(&pattern, "(%s%s)", pick("  ?: ?= ?! ?<= ?<! ?> ?i: ?m:"), drawPattern(t, depth-1))
		} else {
			pattern.WriteString(pick(`a b ab . [^a] \w ^ $ \b \B \1 \2 \R \X \G ä`))
		}
		pattern.WriteString(pick("   | * + ? {2} {1,2} *? +? ?? *+"))
	}
	return pattern.String()
}

func TestASearchAgreesWithBothOtherEngines(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		for range 20 {
			pattern := fmt.Sprintf(rapid.SampledFrom([]string{"%s", "^(?:%s)$"}).Draw(t, "anchors"), drawPattern(t, 2))
			s, err := NewSearcher(pattern)
			reference, referenceErr := NewRewriter(pattern)
			if err != nil || referenceErr != nil {
				t.Fatal(err, referenceErr)
			}
			for range 10 {
				text := rapid.StringOfN(rapid.RuneFrom([]rune("abAä \n\r")), 0, 5, -1).Draw(t, "text")
				got, _, err := s.Backtrack(text, 1e8)
				if want, referenceErr := reference.re.MatchString(text); err == nil && referenceErr == nil && got != want {
					t.Fatalf("%s in %q: got %t, and regexp2 says %t", pattern, text, got, want)
				}
				if linear := s.Linear(text); err == nil && linear != nil && linear.MatchString(text) != got {
					t.Fatalf("%s in %q: got %t, and regexp says the opposite", pattern, text, got)
				}
			}
		}
	})
}

func TestASearchEndsExactlyAtItsLimit(t *testing.T) {
	s, err := NewSearcher(`^(?!(a|aa)+$)`)
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Repeat("a", 10) + "!"
	_, needed, _ := s.Backtrack(text, 1e6)
	if found, _, err := s.Backtrack(text, needed); !found || err != nil {
		t.Errorf("with %d steps: got %t, %v, want a match", needed, found, err)
	}
	for steps := range needed {
		if _, _, err := s.Backtrack(text, steps); !errors.Is(err, ErrTooCostly) {
			t.Fatalf("with %d of %d steps: got %v, want ErrTooCostly", steps, needed, err)
		}
	}
}

func TestAShortTextCannotFillALargeStack(t *testing.T) {
	s, err := NewSearcher(`(a?b?){1000000}c`)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := s.Backtrack("c", 1e9); !errors.Is(err, ErrTooCostly) {
		t.Errorf("got %v, want ErrTooCostly", err)
	}
}

func FuzzSearch(f *testing.F) {
	f.Add(`^(?<!b+)(a|ä)*?\1(?>\X{2,})\b$`, "aäa b\n")
	f.Fuzz(func(t *testing.T, pattern, text string) {
		s, err := NewSearcher(pattern[:min(len(pattern), 100)])
		if err != nil {
			return
		}
		if _, steps, _ := s.Backtrack(text, 10_000); steps < 0 || steps > 10_000 {
			t.Fatalf("the search took %d steps, want at most 10000", steps)
		}
	})
}
