package console

import (
	"fmt"
	"io"
	"math"
	"strings"

	"gregor/internal/base/javaregex"
	"gregor/internal/cli/input"
	"gregor/internal/config"

	"github.com/twmb/franz-go/pkg/kgo"
)

// lineReader turns each input line into a record, like org.apache.kafka.tools.LineMessageReader.
// The separators between headers, key and value are configurable.
type lineReader struct {
	in     *input.Lines
	prompt func() // called before each line is read
	number int

	topic                                 string
	parseKey, parseHeaders, ignoreError   bool
	keySeparator                          string
	headersDelimiter, headersKeySeparator string
	headersSeparator                      *javaregex.Separator
	nullMarker                            string
	hasNullMarker                         bool
}

func newLineReader(in io.Reader, topic string, props map[string]string, prompt func()) (*lineReader, error) {
	get := func(key, fallback string) string {
		if v, ok := props[key]; ok {
			return v
		}
		return fallback
	}
	isTrue := func(key string) bool { return config.IsTrue(props[key]) }
	r := &lineReader{
		// A line has no limit here. The producer reports a record that is too large, and goes on.
		in: input.NewLines(in, math.MaxInt), topic: topic, prompt: prompt,
		parseKey: isTrue("parse.key"), parseHeaders: isTrue("parse.headers"), ignoreError: isTrue("ignore.error"),
		keySeparator:        get("key.separator", "\t"),
		headersDelimiter:    get("headers.delimiter", "\t"),
		headersKeySeparator: get("headers.key.separator", ":"),
	}
	separator := get("headers.separator", ",")
	r.nullMarker, r.hasNullMarker = props["null.marker"]
	type pair struct{ a, aName, b, bName string }
	rules := []pair{
		{r.headersDelimiter, "headers.delimiter", separator, "headers.separator"},
		{r.headersDelimiter, "headers.delimiter", r.headersKeySeparator, "headers.key.separator"},
		{separator, "headers.separator", r.headersKeySeparator, "headers.key.separator"},
	}
	if r.hasNullMarker {
		rules = append(rules,
			pair{r.nullMarker, "null.marker", r.keySeparator, "key.separator"},
			pair{r.nullMarker, "null.marker", separator, "headers.separator"},
			pair{r.nullMarker, "null.marker", r.headersDelimiter, "headers.delimiter"},
			pair{r.nullMarker, "null.marker", r.headersKeySeparator, "headers.key.separator"},
		)
	}
	for _, rule := range rules {
		if rule.a == rule.b {
			return nil, fmt.Errorf("%s and %s may not be equal", rule.aName, rule.bName)
		}
	}
	var err error
	if r.headersSeparator, err = javaregex.CompileSeparator(separator); err != nil {
		return nil, fmt.Errorf("headers.separator %w", err)
	}
	return r, nil
}

// Next returns the next record, or io.EOF.
func (r *lineReader) Next() (*kgo.Record, error) {
	line, err := r.line()
	if err != nil {
		return nil, err
	}
	return r.parse(line)
}

// line reads one line without its end, which is \n, \r or \r\n.
func (r *lineReader) line() ([]byte, error) {
	r.number++
	r.prompt()
	return r.in.Next()
}

func (r *lineReader) parse(line []byte) (*kgo.Record, error) {
	record := &kgo.Record{Topic: r.topic}
	rest := string(line)
	if r.parseHeaders {
		headers, after, err := r.cut(line, rest, r.headersDelimiter, "headers delimiter")
		if err != nil {
			return nil, err
		}
		if headers != nil && !r.isNull(*headers) {
			if record.Headers, err = r.splitHeaders(*headers); err != nil {
				return nil, err
			}
		}
		rest = after
	}
	if r.parseKey {
		key, after, err := r.cut(line, rest, r.keySeparator, "key separator")
		if err != nil {
			return nil, err
		}
		if key != nil && !r.isNull(*key) {
			record.Key = []byte(*key)
		}
		rest = after
	}
	if !r.isNull(rest) {
		record.Value = []byte(rest)
	}
	return record, nil
}

func (r *lineReader) isNull(text string) bool { return r.hasNullMarker && text == r.nullMarker }

// cut splits the unparsed rest of a line at the separator. A missing separator is an error, unless
// ignore.error is set. In that case the first result is nil.
func (r *lineReader) cut(line []byte, rest, separator, name string) (*string, string, error) {
	before, after, found := strings.Cut(rest, separator)
	if found {
		return &before, after, nil
	}
	if r.ignoreError {
		return nil, rest, nil
	}
	//nolint:staticcheck // capitalized, to match Kafka's error message
	return nil, "", fmt.Errorf("No %s found on line number %d: '%s'", name, r.number, line)
}

func (r *lineReader) splitHeaders(text string) ([]kgo.RecordHeader, error) {
	pairs, err := r.headersSeparator.Split(text)
	if err != nil {
		return nil, err
	}
	headers := make([]kgo.RecordHeader, 0, len(pairs))
	for _, pair := range pairs {
		key, value, found := strings.Cut(pair, r.headersKeySeparator)
		switch {
		case !found && r.ignoreError:
			headers = append(headers, kgo.RecordHeader{Key: pair})
			continue
		case !found:
			//nolint:staticcheck // capitalized, to match Kafka's error message
			return nil, fmt.Errorf("No header key separator found in pair '%s' on line number %d", pair, r.number)
		case r.isNull(key):
			//nolint:staticcheck // capitalized, to match Kafka's error message
			return nil, fmt.Errorf("Header keys should not be equal to the null marker '%s' as they can't be null", r.nullMarker)
		}
		h := kgo.RecordHeader{Key: key}
		if !r.isNull(value) {
			h.Value = []byte(value)
		}
		headers = append(headers, h)
	}
	return headers, nil
}
