package codec

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/registry/client"
	"gregor/internal/registry/serde"
)

const (
	pagePatience = 2500 * time.Millisecond
	// restTime is how long a Decoder uses only cached schemas after the registry has failed.
	restTime = 30 * time.Second
)

// registry is a Decoder's access to the schemas. A registry that is down costs one wait in each
// restTime, and not one wait for each record.
type registry struct {
	schemas  *serde.Serde // schemas is nil without a registry.
	ctx      context.Context
	patience time.Duration
	// isGuessed means that nobody has named the registry, so it need not exist.
	isGuessed bool

	// fetching is the context for requests. Many records share one, because most need no request.
	fetching    context.Context
	stop        context.CancelFunc
	renewAt     time.Time
	unavailable error
}

// SetPatience sets how long the Decoder waits for a schema. The default suits a web page.
func (r *registry) SetPatience(patience time.Duration) { r.patience = patience }

// AllowAbsentRegistry makes an address at which no registry runs count as having no registry.
func (r *registry) AllowAbsentRegistry() { r.isGuessed = true }

// Close releases the Decoder's timer.
func (r *registry) Close() {
	if r.stop != nil {
		r.stop()
	}
}

// GaveUp reports whether the Decoder has stopped fetching schemas for now, because the registry was
// down or slow.
func (r *registry) GaveUp() bool { return r.unavailable != nil }

// bySchema decodes a key or value with its schema from the schema registry.
func (r *registry) bySchema(in serde.Part) Part {
	if r.schemas == nil {
		return Part{Err: schemaError{ErrNoRegistry}}
	}
	if time.Until(r.renewAt) <= 0 {
		r.Close()
		r.fetching, r.stop = context.WithTimeout(r.ctx, r.patience)
		r.renewAt = time.Now().Add(r.patience / 4)
		r.unavailable = nil
	}
	decoded, err := r.schemas.DecodeNatural(r.fetching, in)
	switch {
	case err == nil:
		return Part{
			Text: decoded.JSON, Format: "schema", Used: FormatName(decoded.Type) + ", id " + decoded.Name.String(),
			Schema: decoded.Name, Message: decoded.Message, Subject: decoded.Subject, Version: decoded.Version,
			IsUncertain: len(decoded.MayAlsoBe) > 0,
		}
	case r.isGuessed && errors.Is(err, client.ErrNotThere):
		err = ErrNoRegistry
	case errors.Is(err, client.ErrUnavailable):
	case errors.Is(err, r.fetching.Err()):
		err = fmt.Errorf("schema %v: the schema registry is slow; try again", decoded.Name)
	default:
		return Part{Err: schemaError{err}}
	}
	if r.unavailable == nil {
		r.stop()
		r.renewAt = time.Now().Add(restTime)
	}
	r.unavailable = cmp.Or(r.unavailable, err)
	return Part{Err: schemaError{r.unavailable}}
}
