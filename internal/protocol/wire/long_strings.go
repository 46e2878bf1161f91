package wire

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// MaxStringBytes is the length of the longest string in a message. Old versions store the length as
// int16, and Apache Kafka refuses longer strings in flexible versions too.
//
// The AppendTo and AppendRequest of kmsg return nil for a message with a longer string. A caller
// must check for that, or use the functions of this package.
const MaxStringBytes = 1<<15 - 1

// ErrTooLong means that a message cannot be encoded because of the length of a field.
var ErrTooLong = errors.New("too long for Kafka's protocol")

// AppendRequest appends a complete request frame: length, header and body. The only error is an
// [ErrTooLong].
func AppendRequest(dst []byte, format *kmsg.RequestFormatter, req kmsg.Request, correlationID int32) ([]byte, error) {
	frame := format.AppendRequest(dst, req, correlationID)
	if frame == nil {
		return nil, TooLong(req)
	}
	return frame, nil
}

// AppendResponseMessage appends the header and the body of a response, without a length. It returns
// nil if a field is too long; [TooLong] says which.
//
// An error message that is too long is cut in resp, so that the client still gets its error code.
// Other strings are never cut, because the client would take the result for a name or a value.
func AppendResponseMessage(dst []byte, correlationID int32, resp kmsg.Response) []byte {
	dst = AppendResponseHeader(dst, correlationID, resp)
	if encoded := resp.AppendTo(dst); encoded != nil {
		return encoded
	}
	eachLongString(resp, func(field string, v reflect.Value) {
		if !strings.HasSuffix(field, "ErrorMessage") {
			return
		}
		// Replace the pointer, because the string that it points to may be shared.
		if message, ok := v.Addr().Interface().(**string); ok {
			*message = cutMessage(*message)
		}
	})
	return resp.AppendTo(dst)
}

// TooLong returns the [ErrTooLong] for a request or response that cannot be encoded. It names a
// string that is too long, but does not quote it, because it may be a secret.
func TooLong(message interface{ Key() int16 }) error {
	what := "a field"
	eachLongString(message, func(field string, v reflect.Value) {
		what = fmt.Sprintf("the field %s of %d bytes (the limit is %d)", field, reflect.Indirect(v).Len(), MaxStringBytes)
	})
	return fmt.Errorf("cannot encode %s: %s is %w", kmsg.NameForKey(message.Key()), what, ErrTooLong)
}

// eachLongString is like eachString, but finds only the strings that are too long.
func eachLongString(message any, found func(field string, v reflect.Value)) {
	eachString(reflect.ValueOf(message), "", func(field string, v reflect.Value) {
		if reflect.Indirect(v).Len() > MaxStringBytes {
			found(field, v)
		}
	})
}

// eachString calls found with each string or *string in v, and with the name of its field.
func eachString(v reflect.Value, field string, found func(field string, v reflect.Value)) {
	switch target := reflect.Indirect(v); target.Kind() {
	case reflect.String:
		found(field, v)
	case reflect.Struct:
		for f, value := range target.Fields() {
			if f.IsExported() {
				eachString(value, f.Name, found)
			}
		}
	case reflect.Slice:
		if target.Type().Elem().Kind() == reflect.Uint8 {
			return
		}
		for i := range target.Len() {
			eachString(target.Index(i), field, found)
		}
	}
}

// cutMessage shortens an error message that is too long, without splitting a character. message may
// be nil.
func cutMessage(message *string) *string {
	if message == nil || len(*message) <= MaxStringBytes {
		return message
	}
	const end = "..."
	n := MaxStringBytes - len(end)
	for n > 0 && !utf8.RuneStart((*message)[n]) {
		n--
	}
	return new((*message)[:n] + end)
}
