package parsing

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"gregor/internal/registry/schema"
)

// counting is a fake schema format that counts its parses and comparisons.
type counting struct {
	schema.Parsed
	parses, comparisons int
}

func (c *counting) parse(schema.Type, schema.Source) (schema.Parsed, error) {
	c.parses++
	return c, nil
}

func (c *counting) Text() string { return "text" }

func (c *counting) Incompatibilities(schema.Parsed, schema.Comparison) ([]string, error) {
	c.comparisons++
	return nil, nil
}

func open(t *testing.T, job *Job, text string) *Schema {
	s, err := job.Open(schema.Avro, schema.Source{Text: text})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestDecidingAgainRepeatsNoWork(t *testing.T) {
	var format counting
	job := NewPool(format.parse, 1).NewJob(t.Context())
	for _, writer := range []string{"b", "c", "b"} {
		if _, err := open(t, job, "a").Incompatibilities(open(t, job, writer), schema.Comparison{}); err != nil {
			t.Fatal(err)
		}
	}
	if format.parses != 3 || format.comparisons != 2 {
		t.Errorf("got %d parses and %d comparisons, want 3 and 2", format.parses, format.comparisons)
	}
}

func TestParsingIsPaidFromTheBudget(t *testing.T) {
	job := NewPool(nil, 1).NewJob(t.Context())
	err := job.Spend(schema.MaxSteps - 1000)
	for i := 0; err == nil && i < 10; i++ {
		_, err = job.Open(schema.Avro, schema.Source{Text: fmt.Sprint(i), Imports: []schema.Import{{Text: strings.Repeat("x", 1000)}}})
	}
	if !errors.Is(err, schema.ErrTooCostly) {
		t.Errorf("got %v, want ErrTooCostly", err)
	}
}

func TestBusyProcessorsRefuseNewWorkButNotKnownAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool := NewPool(new(counting).parse, 1)
		known, unknown := open(t, pool.NewJob(t.Context()), "known"), open(t, pool.NewJob(t.Context()), "unknown")
		if _, err := known.Text(false); err != nil {
			t.Fatal(err)
		}
		err := open(t, pool.NewJob(t.Context()), "slow").Use(func(schema.Parsed) error {
			if _, err := unknown.Text(false); !errors.Is(err, ErrBusy) {
				t.Errorf("got %v for new work, want ErrBusy", err)
			}
			_, err := known.Text(false)
			return err
		})
		if err != nil {
			t.Errorf("got %v for a known answer", err)
		}
	})
}

// heavy is a fake parser that reports each schema as larger than the cache. It fails for the text
// "bad".
func (c *counting) heavy(_ schema.Type, source schema.Source) (schema.Parsed, error) {
	c.parses++
	source.Meter.Add(2 * schema.MaxParts)
	if source.Text == "bad" {
		return nil, schema.ErrTooLarge
	}
	return c, nil
}

func TestParsingCostIsChargedEvenOnACacheHit(t *testing.T) {
	pool := NewPool(new(counting).heavy, 1)
	for _, cache := range []string{"cold", "warm"} {
		job := pool.NewJob(t.Context())
		var err error
		for i := 0; err == nil && i < 10; i++ {
			_, err = open(t, job, fmt.Sprint(i)).Text(false)
		}
		if !errors.Is(err, schema.ErrTooCostly) {
			t.Errorf("with a %s cache: got %v, want ErrTooCostly", cache, err)
		}
	}
}

func TestAJobParsesNeitherALargeSchemaNorABadOneAgain(t *testing.T) {
	var format counting
	job := NewPool(format.heavy, 1).NewJob(t.Context())
	reader := open(t, job, "a")
	for _, writer := range []string{"b", "bad", "bad"} {
		if _, err := reader.Incompatibilities(open(t, job, writer), schema.Comparison{}); (err != nil) != (writer == "bad") {
			t.Fatalf("%s: got the error %v", writer, err)
		}
	}
	if format.parses != 3 {
		t.Errorf("got %d parses, want 3", format.parses)
	}
}
