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

	"gregor/internal/registry"
	"gregor/internal/registry/decide"
	"gregor/internal/registry/parsing"
	"gregor/internal/registry/subjects"
)

const (
	// unlimited and maxSchemas are the maximum page sizes of list responses.
	unlimited  = math.MaxInt32
	maxSchemas = 1000

	listChunkBytes  = 16 << 10
	maxMessageRunes = 32 << 10
)

// A handler returns one of these types, nil for 204 No Content, or any other value to be encoded as
// JSON.
type (
	// verbatim is a response body that is sent unchanged.
	verbatim []byte
	// list is a JSON array that is sent element by element, so that the whole response is never in
	// memory.
	list iter.Seq[any]
)

// page returns the part of items that the query parameters "offset" and "limit" select. If the
// limit is missing or outside 1 to maxItems, maxItems is used.
func page[T any](c *call, maxItems int, items iter.Seq[T]) (any, error) {
	offset, badOffset := parseNumber("offset", cmp.Or(c.query.Get("offset"), "0"))
	limit, badLimit := parseNumber("limit", cmp.Or(c.query.Get("limit"), "0"))
	if err := cmp.Or(badOffset, badLimit); err != nil {
		return nil, err
	}
	if offset < 0 {
		return nil, decide.Errorf(http.StatusBadRequest, "The offset must not be negative.")
	}
	if limit > 0 {
		maxItems = min(maxItems, int(limit))
	}
	return list(func(yield func(any) bool) {
		count := -int(offset)
		for item := range items {
			count++
			if count > 0 && (!yield(item) || count == maxItems) {
				return
			}
		}
	}), nil
}

// parseNumber parses an integer parameter. A malformed number gives 404, as in Confluent's
// registry.
func parseNumber(name, text string) (int32, error) {
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil {
		return 0, decide.Errorf(http.StatusNotFound, "The %s %.40q is not a number of 32 bits.", name, text)
	}
	return int32(n), nil
}

// filterMap applies convert to each item, and yields the results for which keep is true.
func filterMap[T, U any](items iter.Seq[T], convert func(T) (result U, keep bool)) iter.Seq[U] {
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
		c.send(http.StatusOK, subjects.EncodeJSON(answer))
	}
}

func (c *call) send(status int, body []byte) {
	c.w.Header().Set("Content-Type", c.mediaType)
	c.w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	c.w.WriteHeader(status)
	_, _ = c.w.Write(body) // fails only if the client has disconnected
}

func (c *call) sendList(items list) {
	c.w.Header().Set("Content-Type", c.mediaType)
	chunk, separator := []byte("["), ""
	for item := range items {
		chunk = append(append(chunk, separator...), subjects.EncodeJSON(item)...)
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

func (c *call) refuse(err error) {
	code := codeOf(err)
	status := int(code)
	if status > 999 {
		status /= 100
	}
	if status >= http.StatusInternalServerError {
		c.api.o.Logger.Debug("a request to the schema registry failed", "method", c.r.Method, "path", c.r.URL.Path, "error", err)
	}
	c.send(status, subjects.EncodeJSON(decide.Error{Code: code, Message: fmt.Sprintf("%.*s", maxMessageRunes, err)}))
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
