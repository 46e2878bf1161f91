package rest

import (
	"bytes"
	"compress/gzip"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"io"
	"net/http"
	"strings"

	"gregor/internal/base/charset"
	"gregor/internal/registry/decide"
)

const (
	// MaxBodyBytes limits a request body, both before and after decompression. It leaves room for
	// the JSON escapes in the largest allowed schema.
	MaxBodyBytes = 4 << 20
	// MaxBesidesSchemaBytes limits the size of a request body, not counting its "schema" field. It
	// is lower than MaxBodyBytes because JSON arrays take many times more memory once decoded.
	MaxBesidesSchemaBytes = 256 << 10

	// At most maxInflated large request bodies may be in memory at a time. A body is large if it
	// decompresses to smallBodyBytes or more. The HTTP server's own limits are not enough, because
	// they count compressed bytes.
	smallBodyBytes = 32 << 10
	maxInflated    = 8
)

// decodeBody reads the JSON object of a request.
func (c *call) decodeBody(into any) error {
	body, err := c.readBody()
	if err != nil {
		return err
	}
	body = bytes.TrimSpace(charset.FollowMark(body))
	if len(body) == 0 || string(body) == "null" {
		return decide.Errorf(http.StatusUnprocessableEntity, "The request needs a JSON object as its body.")
	}
	if len(body) > MaxBesidesSchemaBytes {
		var parts struct {
			Schema jsontext.Value `json:"schema"`
		}
		if err := c.decodeJSON(body, &parts); err != nil {
			return err
		}
		if len(body)-len(parts.Schema) > MaxBesidesSchemaBytes {
			return decide.Errorf(decide.TooLarge, "The body may have %d bytes besides the schema.", MaxBesidesSchemaBytes)
		}
	}
	return c.decodeJSON(body, into)
}

func (c *call) readBody() ([]byte, error) {
	if c.r.ContentLength > MaxBodyBytes {
		return nil, bodyTooLarge()
	}
	body, err := readLimited(c.r.Body)
	if err != nil {
		return nil, err
	}
	switch strings.ToLower(c.r.Header.Get("Content-Encoding")) {
	case "gzip", "x-gzip":
		return c.inflate(body)
	}
	return body, nil
}

func (c *call) inflate(compressed []byte) ([]byte, error) {
	r, err := gzip.NewReader(bytes.NewReader(compressed))
	if err != nil {
		return nil, unreadableBody(err)
	}
	start, err := readLimited(io.LimitReader(r, smallBodyBytes))
	if err != nil || len(start) < smallBodyBytes {
		return start, err
	}
	select {
	case c.api.inflated <- struct{}{}:
		c.cleanups = append(c.cleanups, func() { <-c.api.inflated })
		return readLimited(io.MultiReader(bytes.NewReader(start), r))
	default:
		return nil, decide.Errorf(http.StatusServiceUnavailable, "Too many large compressed requests are in progress. Try again.")
	}
}

func readLimited(r io.Reader) ([]byte, error) {
	body, err := io.ReadAll(io.LimitReader(r, MaxBodyBytes+1))
	switch {
	case len(body) > MaxBodyBytes:
		return nil, bodyTooLarge()
	case err != nil:
		return nil, unreadableBody(err)
	}
	return body, nil
}

func bodyTooLarge() error {
	return decide.Errorf(decide.TooLarge, "The body is too large. The limit is %d bytes.", MaxBodyBytes)
}

func unreadableBody(err error) error {
	return decide.Errorf(http.StatusBadRequest, "The body cannot be read: %v", err)
}

func (c *call) decodeJSON(body []byte, into any) error {
	err := json.Unmarshal(body, into, c.api.decoding)
	if err == nil {
		return nil
	}
	wrong, ok := errors.AsType[*json.SemanticError](err)
	switch {
	case !ok:
		return decide.Errorf(http.StatusBadRequest, "The body is not valid JSON: %s", strings.TrimPrefix(err.Error(), "jsontext: "))
	case wrong.JSONPointer == "":
		return decide.Errorf(http.StatusBadRequest, "The body must be a JSON object.")
	case wrong.JSONPointer == "/schema":
		return decide.Errorf(http.StatusBadRequest,
			`The field "schema" must be a string. Put the schema in quotes, and escape the quotes in it.`)
	}
	return decide.Errorf(http.StatusBadRequest, "The value at %.200q in the body has the wrong type, or is out of range.",
		wrong.JSONPointer)
}

// lenientDecoding returns JSON options that accept quoted numbers and booleans, and accept numbers
// and booleans in place of strings, as Confluent's registry does.
func lenientDecoding() json.Options {
	return json.JoinOptions(jsontext.AllowDuplicateNames(true), json.WithUnmarshalers(json.JoinUnmarshalers(
		json.UnmarshalFromFunc(decodeQuoted[int32]),
		json.UnmarshalFromFunc(decodeQuoted[bool]),
		json.UnmarshalFromFunc(decodeUnquoted),
	)))
}

func decodeQuoted[T any](d *jsontext.Decoder, into *T) error {
	if d.PeekKind() != '"' {
		return errors.ErrUnsupported // makes package json use its default decoding
	}
	token, err := d.ReadToken()
	if err != nil {
		return err
	}
	if json.Unmarshal([]byte(strings.ToLower(token.String())), into) != nil {
		return errors.New("wrong type")
	}
	return nil
}

func decodeUnquoted(d *jsontext.Decoder, into *string) error {
	if kind := d.PeekKind(); kind != '0' && kind != 't' && kind != 'f' {
		return errors.ErrUnsupported
	}
	value, err := d.ReadValue()
	*into = string(value)
	return err
}
