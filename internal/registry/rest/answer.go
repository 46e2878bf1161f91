package rest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"net/http"
	"strconv"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"gregor/internal/registry"
	"gregor/internal/registry/decide"
	"gregor/internal/registry/parsing"
)

const (
	// The longest pages.
	unlimited  = math.MaxInt32
	maxSchemas = 1000

	listChunkBytes  = 16 << 10
	maxMessageRunes = 32 << 10
)

// A handler returns one of these, nil for no content, or any other value for its JSON.
type (
	// verbatim is the body itself.
	verbatim []byte
	// list is an array that is written while it is read from the state, so that it takes no memory.
	list iter.Seq[any]
)

// page applies the parameters offset and limit. A limit outside of 1 to most means most.
func page[T any](c *call, most int, items iter.Seq[T]) (any, error) {
	offset, badOffset := parseNumber("offset", cmp.Or(c.query.Get("offset"), "0"))
	limit, badLimit := parseNumber("limit", cmp.Or(c.query.Get("limit"), "0"))
	if err := cmp.Or(badOffset, badLimit); err != nil {
		return nil, err
	}
	if offset < 0 {
		return nil, decide.Errorf(http.StatusBadRequest, "The offset must not be negative.")
	}
	if limit > 0 {
		most = min(most, int(limit))
	}
	return list(func(yield func(any) bool) {
		count := -int(offset)
		for item := range items {
			count++
			if count > 0 && (!yield(item) || count == most) {
				return
			}
		}
	}), nil
}

// parseNumber fails with 404, which is what Confluent's framework makes of a parameter of the wrong type.
func parseNumber(name, text string) (int32, error) {
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil {
		return 0, decide.Errorf(http.StatusNotFound, "The %s %.40q is not a number of 32 bits.", name, text)
	}
	return int32(n), nil
}

// pick yields what convert makes of the items that it keeps.
func pick[T, U any](items iter.Seq[T], convert func(T) (result U, keep bool)) iter.Seq[U] {
	return func(yield func(U) bool) {
		for item := range items {
			result, keep := convert(item)
			if keep && !yield(result) {
				return
			}
		}
	}
}

func (c *call) reply(answer any) {
	switch answer := answer.(type) {
	case nil:
		c.w.WriteHeader(http.StatusNoContent)
	case verbatim:
		c.send(http.StatusOK, answer)
	case list:
		c.sendList(answer)
	default:
		c.send(http.StatusOK, encode(answer))
	}
}

func (c *call) send(status int, body []byte) {
	c.w.Header().Set("Content-Type", c.mediaType)
	c.w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	c.w.WriteHeader(status)
	_, _ = c.w.Write(body) // It fails only if the client has gone.
}

func (c *call) sendList(items list) {
	c.w.Header().Set("Content-Type", c.mediaType)
	chunk, separator := []byte("["), ""
	for item := range items {
		chunk = append(append(chunk, separator...), encode(item)...)
		separator = ","
		if len(chunk) < listChunkBytes {
			continue
		}
		if _, err := c.w.Write(chunk); err != nil {
			return
		}
		chunk = nil
	}
	_, _ = c.w.Write(append(chunk, ']'))
}

func encode(value any) []byte {
	b, err := json.Marshal(value, json.Deterministic(true), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if err != nil {
		panic(fmt.Sprintf("a %T cannot be encoded: %v", value, err))
	}
	return b
}

func (c *call) refuse(err error) {
	code := codeOf(err)
	status := int(code)
	if status > 999 {
		status /= 100
	}
	if status >= http.StatusInternalServerError {
		c.api.o.Logger.Debug("a request to the schema registry failed", "method", c.r.Method, "path", c.r.URL.Path, "error", err)
	}
	c.send(status, encode(decide.Error{Code: code, Message: fmt.Sprintf("%.*s", maxMessageRunes, err)}))
}

func codeOf(err error) decide.Code {
	switch {
	case errors.Is(err, parsing.ErrBusy):
		return http.StatusServiceUnavailable
	case errors.Is(err, registry.ErrNoLeader):
		return decide.NoLeader
	case errors.Is(err, registry.ErrTimeout), errors.Is(err, context.DeadlineExceeded):
		return decide.TimedOut
	case errors.Is(err, registry.ErrOtherRegistry):
		return decide.NotPermitted
	case errors.Is(err, registry.ErrRecordTooLarge):
		return decide.TooLarge
	}
	return cmp.Or(decide.CodeOf(err), decide.StoreFailed)
}
