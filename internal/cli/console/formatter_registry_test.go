package console

import (
	"strings"
	"testing"

	"gregor/internal/registry/framing"
	"gregor/internal/registry/serde"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestEachGuessedTypeGetsOneWarningUpToALimit(t *testing.T) {
	var log strings.Builder
	c := schemaColumn{side: "value", log: &log, warned: map[string]bool{}}
	for _, step := range []struct{ schemas, wantWarnings int }{{2, 4}, {2, 4}, {maxGuessWarnings, maxGuessWarnings + 1}} {
		for id := range int32(step.schemas) {
			for index := range 2 {
				guess := serde.Decoded{Name: framing.Name{ID: id}, Indexes: []int{0, index}, MayAlsoBe: []string{"M.A"}}
				c.warnOfGuess(&kgo.Record{}, guess)
			}
		}
		if got := strings.Count(log.String(), "WARN"); got != step.wantWarnings {
			t.Fatalf("got %d warnings after %d schemas, want %d:\n%s", got, step.schemas, step.wantWarnings, &log)
		}
	}
}
