package codec

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"gregor/internal/base/charset"
	"gregor/internal/base/when"
	"gregor/internal/protocol/record"

	"github.com/tidwall/gjson"
)

const exampleLine = `{"key":"a","value":{"n":1},"headers":[{"key":"trace","value":"7"}]}`

// Draft is a record whose key and value are not encoded yet.
type Draft struct {
	Partition  int32     // Partition is -1 if the line has none.
	Time       time.Time // Time is zero if the line has none.
	Key, Value Typed
	Headers    []record.Header
	// IsCopy means that the line has an offset, so that it stands for a record that was read.
	IsCopy bool
}

// ParseLine reads what [Decoder.Line] writes. Only the value is required. An unknown member is an
// error, because a bare value or another tool's format would otherwise lose its data in silence.
func ParseLine(line []byte, now time.Time) (d Draft, err error) {
	if err := charset.Check(line); err != nil {
		return d, fmt.Errorf("%w; save the file as UTF-8", err)
	}
	if bytes.HasPrefix(bytes.TrimSpace(line), []byte("[")) {
		return d, errors.New("the line begins a list, and is not an object; jq -c '.[]' puts each record of a list on its own line")
	}
	if err := json.Unmarshal(line, new(json.RawMessage)); err != nil {
		return d, fmt.Errorf("the line is not JSON (%v); write one record on each line, like %s", err, exampleLine)
	}
	d.Partition = -1
	object := gjson.ParseBytes(line)
	d.Key, d.Value, err = readPair(object, func(name string, member gjson.Result) (err error) {
		switch name {
		case "topic", "timestamp_format":
		case "offset":
			d.IsCopy = true
		case "partition":
			d.Partition, err = readPartition(member)
		case "timestamp":
			d.Time, err = readTime(member, now)
			isDoubtful := err == nil && member.Type == gjson.Number && looksLikeOtherUnit(member.Int())
			if isDoubtful && object.Get("timestamp_format").Str != milliseconds {
				err = fmt.Errorf(`the timestamp %s may be in seconds; write milliseconds since 1970, or add "timestamp_format":%q `+
					"if you mean %s", member.Raw, milliseconds, d.Time.UTC().Format(time.RFC3339))
			}
		case "headers":
			d.Headers, err = readHeaders(member)
		case "transaction":
			err = fmt.Errorf(`the record's transaction is %s; remove the member "transaction" to write the record all the same`, member.Str)
		default:
			err = refuseMember(name, member)
		}
		return err
	})
	return d, err
}

func refuseMember(name string, _ gjson.Result) error {
	return fmt.Errorf("the member %.50q is unknown; write a record like %s, or leave out --input json if each line is a value",
		name, exampleLine)
}

// readPair reads the key and the value of a record or a header, and gives all else to other.
func readPair(object gjson.Result, other func(name string, member gjson.Result) error) (key, value Typed, err error) {
	if !object.IsObject() {
		return key, value, fmt.Errorf("%.30s is not an object; write one record on each line, like %s", object.Raw, exampleLine)
	}
	seen := map[string]bool{}
	object.ForEach(func(name, member gjson.Result) bool {
		switch {
		case seen[name.Str]:
			err = fmt.Errorf("the member %q occurs twice", name.Str)
		case name.Str == "key_raw":
			key.Raw, err = readRaw(name.Str, member)
		case name.Str == "value_raw":
			value.Raw, err = readRaw(name.Str, member)
		case !key.read("key", name.Str, member) && !value.read("value", name.Str, member):
			err = other(name.Str, member)
		}
		seen[name.Str] = true
		return err == nil
	})
	if err == nil && !seen["value"] {
		err = errors.New(`the member "value" is missing; write "value":null if there is no value`)
	}
	return key.orNull(), value.orNull(), err
}

// read takes a member if it belongs to the part, which is "key" or "value".
func (t *Typed) read(part, name string, member gjson.Result) bool {
	switch name {
	case part:
		t.Text = AppendOnOneLine(nil, []byte(member.Raw))
		t.IsJSON = true
	case part + "_format":
		t.Format = member.String()
	case part + "_schema":
		t.Schema = member.String()
		t.Format = cmp.Or(t.Format, "schema")
	case part + "_message":
		t.Message = member.String()
	default:
		return false
	}
	return true
}

func readRaw(name string, member gjson.Result) ([]byte, error) {
	raw, err := base64.StdEncoding.AppendDecode([]byte{}, []byte(member.Str))
	if err != nil || member.Type != gjson.String {
		return nil, fmt.Errorf("the member %q is not base64", name)
	}
	return raw, nil
}

// orNull takes JSON's null for no data, unless the format has a null of its own.
func (t Typed) orNull() Typed {
	if string(t.Text) == "null" && t.Format != "JSON" && t.Format != "schema" {
		return Typed{}
	}
	return t
}

func readPartition(member gjson.Result) (int32, error) {
	n, err := strconv.ParseInt(cmp.Or(member.String(), "-1"), 10, 32)
	if err != nil || n < -1 {
		return 0, fmt.Errorf("the partition is %.30s, but must be a number, 0 or more", member.Raw)
	}
	return int32(n), nil
}

// milliseconds is the timestamp_format that confirms a small timestamp.
const milliseconds = "ms"

// looksLikeOtherUnit reports whether a timestamp is in the first three years after 1970, where all
// timestamps in seconds end up. [when.Parse] has the same limit.
func looksLikeOtherUnit(ms int64) bool { return 0 < ms && ms < 100_000_000_000 }

func readTime(member gjson.Result, now time.Time) (time.Time, error) {
	const lastMs = 9_000_000_000_000 // The client library counts nanoseconds, which end in 2262.
	at := time.UnixMilli(member.Int())
	var err error
	switch {
	case member.Type == gjson.Null:
		return time.Time{}, nil
	case member.Type != gjson.Number || member.Num != float64(member.Int()):
		at, err = when.Parse(member.String(), now)
	}
	if err == nil && (at.UnixMilli() < record.NoTimestamp || at.UnixMilli() > lastMs) {
		err = fmt.Errorf("the timestamp is %.30s, but must be milliseconds since 1970", member.Raw)
	}
	return at, err
}

// readHeaders reads a list of keys and values, or an object.
func readHeaders(all gjson.Result) (headers []record.Header, err error) {
	if all.Type == gjson.Null {
		return nil, nil
	}
	all.ForEach(func(name, member gjson.Result) bool {
		key, value := Typed{Text: []byte(name.Str)}, Typed{Text: []byte(member.Raw), IsJSON: true}.orNull()
		if !all.IsObject() {
			key, value, err = readPair(member, refuseMember)
		}
		keyBytes, keyErr := key.Encode(cmp.Or(key.Format, "text"))
		valueBytes, valueErr := value.Encode(cmp.Or(value.Format, "text"))
		headers = append(headers, record.Header{Key: string(keyBytes), Value: valueBytes})
		if keyBytes == nil && keyErr == nil {
			keyErr = errors.New(`the member "key" is missing`)
		}
		err = cmp.Or(err, keyErr, valueErr)
		return err == nil
	})
	if err != nil {
		return nil, fmt.Errorf("header %d: %w", len(headers), err)
	}
	return headers, nil
}
