package server

import (
	"iter"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/wire"
)

// countedCodes is the number of error counters per API, and exceeds the highest error code of the
// protocol. Codes beyond it are counted as UNKNOWN_SERVER_ERROR.
const countedCodes = 256

// ErrorCounts counts the error codes in the responses of one API, both at the top level and in the
// entries for topics, partitions and groups. Success is not counted, so a response without an error
// writes to no shared memory.
type ErrorCounts struct {
	byCode atomic.Pointer[[countedCodes]atomic.Int64] // nil until the first error; index 0 is UNKNOWN_SERVER_ERROR
}

func (e *ErrorCounts) add(code int16) {
	if code != 0 {
		e.addError(code)
	}
}

func (e *ErrorCounts) addError(code int16) {
	if e.byCode.Load() == nil {
		e.byCode.CompareAndSwap(nil, new([countedCodes]atomic.Int64))
	}
	if code < 0 || code >= countedCodes {
		code = 0
	}
	e.byCode.Load()[code].Add(1)
}

// All yields each error code that has occurred, with its count.
func (e *ErrorCounts) All() iter.Seq2[int16, int64] {
	return func(yield func(int16, int64) bool) {
		counts := e.byCode.Load()
		if counts == nil {
			return
		}
		for i := range counts {
			code := int16(i)
			if i == 0 {
				code = kerr.UnknownServerError.Code
			}
			if n := counts[i].Load(); n > 0 && !yield(code, n) {
				return
			}
		}
	}
}

func (e *ErrorCounts) addProduce(resp *kmsg.ProduceResponse) {
	for i := range resp.Topics {
		partitions := resp.Topics[i].Partitions
		for j := range partitions {
			e.add(partitions[j].ErrorCode)
		}
	}
}

func (e *ErrorCounts) addFetch(resp *wire.FetchResponse) {
	e.add(resp.ErrorCode)
	for i := range resp.Topics {
		partitions := resp.Topics[i].Partitions
		for j := range partitions {
			e.add(partitions[j].ErrorCode)
		}
	}
}

// codeFields lists the error code fields of a response type. The server uses it to count errors by
// reflection, so that no handler can forget to count. Produce and Fetch have faster code of their
// own.
type codeFields struct {
	codes  []int // indexes of the fields that are error codes
	nested []nestedCodes
}

// nestedCodes describes a field that contains further error codes: a struct, a pointer to a struct,
// or a slice of structs.
type nestedCodes struct {
	index  int
	fields *codeFields
}

// findCodeFields finds the error code fields of t, and returns nil if there are none. outer
// contains the enclosing struct types, to stop the search in a recursive type.
func findCodeFields(t reflect.Type, outer map[reflect.Type]bool) *codeFields {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct || outer[t] {
		return nil
	}
	outer[t] = true
	defer delete(outer, t)
	found := &codeFields{}
	for i := range t.NumField() {
		field := t.Field(i)
		if field.Type.Kind() == reflect.Int16 && (field.Name == "ErrorCode" || field.Name == "AcknowledgeErrorCode") {
			found.codes = append(found.codes, i)
		} else if inner := findCodeFields(field.Type, outer); inner != nil {
			found.nested = append(found.nested, nestedCodes{i, inner})
		}
	}
	if found.codes == nil && found.nested == nil {
		return nil
	}
	return found
}

func (f *codeFields) count(v reflect.Value, counts *ErrorCounts) {
	switch v.Kind() {
	case reflect.Pointer:
		f.count(v.Elem(), counts) // a nil pointer yields an invalid Value, which is ignored
	case reflect.Slice:
		for i := range v.Len() {
			f.count(v.Index(i), counts)
		}
	case reflect.Struct:
		for _, i := range f.codes {
			counts.add(int16(v.Field(i).Int()))
		}
		for _, inner := range f.nested {
			inner.fields.count(v.Field(inner.index), counts)
		}
	}
}

// codeFinder remembers the codeFields of each type of response.
type codeFinder struct {
	byType sync.Map
}

func (c *codeFinder) count(resp kmsg.Response, counts *ErrorCounts) {
	t := reflect.TypeOf(resp)
	known, ok := c.byType.Load(t)
	if !ok {
		known, _ = c.byType.LoadOrStore(t, findCodeFields(t, map[reflect.Type]bool{}))
	}
	if fields := known.(*codeFields); fields != nil {
		fields.count(reflect.ValueOf(resp), counts)
	}
}

// errorCounts returns the error counters of the request's API.
func (r *Request) errorCounts() *ErrorCounts { return &r.Conn.server.stats.of(r.Key).Errors }

// CountProduceErrors counts the errors of a response that is not sent because the request has
// acks=0.
func (r *Request) CountProduceErrors(resp *kmsg.ProduceResponse) { r.errorCounts().addProduce(resp) }
