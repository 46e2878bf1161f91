package validate

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"gregor/internal/registry/formats"
	"gregor/internal/registry/schema"
	"gregor/internal/registry/subjects"
)

func TestSchemasAreParsedOnceAndInTurnWhileCachedOnesDoNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		state, c := exampleState(t), newParsedSchemas()
		use := func(id int32) {
			if p := c.of(state, state.FirstUse(subjects.DefaultContext, id)); p.schema == nil {
				t.Errorf("schema %d is not parsed: %v", id, p.err)
			}
		}
		use(keyID)
		var parses atomic.Int32
		finish := make(chan struct{})
		c.parse = func(format schema.Type, source schema.Source) (schema.Parsed, error) {
			parses.Add(1)
			<-finish
			return formats.Parse(format, source)
		}
		for range 5 {
			go use(avroID)
			go use(jsonID)
		}
		synctest.Wait()
		use(keyID)
		atOnce := parses.Load()
		close(finish)
		synctest.Wait()
		if atOnce != 1 || parses.Load() != 2 {
			t.Errorf("got %d parses at once and %d in all, want 1 and 2", atOnce, parses.Load())
		}
	})
}
