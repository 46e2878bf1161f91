package avro

import (
	"encoding/hex"
	"os"
	"strings"
	"testing"

	"gregor/internal/registry/schema"
)

// absent marks a missing result in testdata/java.tsv.
const absent = "-"

// javaCase is a row of testdata/java.tsv. The file's header explains the columns.
type javaCase struct {
	text, printed, resolved string
	writer, verdict         string
	hexData, json           string
	imports                 []string
}

func javaCases(t testing.TB) []javaCase {
	file, err := os.ReadFile("testdata/java.tsv")
	if err != nil {
		t.Fatal(err)
	}
	var cases []javaCase
	for line := range strings.Lines(string(file)) {
		c := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		if line[0] != '#' {
			cases = append(cases, javaCase{c[0], c[1], c[2], c[3], c[4], c[5], c[6], c[7:]})
		}
	}
	return cases
}

func TestResultsMatchTheJavaLibrary(t *testing.T) {
	for _, c := range javaCases(t) {
		s, err := Parse(sourceOf(c.text, c.imports...))
		if (err != nil) != (c.printed == absent) {
			t.Errorf("validity: got the error %v for %+v", err, c)
		} else if err == nil {
			c.checkTexts(t, s)
			c.checkVerdict(t, s)
			c.checkData(t, s)
		}
	}
}

func (c javaCase) checkTexts(t *testing.T, s schema.Parsed) {
	if s.Text() != c.printed {
		t.Errorf("text: got %s for %+v", s.Text(), c)
	}
	if got, _, err := s.Formatted("resolved"); c.resolved != absent && got != c.resolved {
		t.Errorf("resolved: got %s, %v for %+v", got, err, c)
	}
}

func (c javaCase) checkVerdict(t *testing.T, s schema.Parsed) {
	if c.verdict == absent {
		return
	}
	writer, err := Parse(sourceOf(c.writer, c.imports...))
	if err != nil {
		t.Errorf("writer: got the error %v for %+v", err, c)
		return
	}
	if messages, err := compare(s, writer); err != nil || (len(messages) == 0) != (c.verdict == "yes") {
		t.Errorf("verdict: got %q, %v for %+v", messages, err, c)
	}
}

func (c javaCase) checkData(t *testing.T, s schema.Parsed) {
	if c.json == absent {
		return
	}
	data, _, err := s.Encode([]byte(c.json), "")
	if err != nil || hex.EncodeToString(data) != c.hexData {
		t.Errorf("data: got %x, %v for %+v", data, err, c)
	}
	if json, err := s.Decode(data, nil); string(json) != c.json {
		t.Errorf("JSON: got %s, %v for %+v", json, err, c)
	}
}
