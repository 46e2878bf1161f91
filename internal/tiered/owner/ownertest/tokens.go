// Package ownertest provides an in-memory token catalog for tests that use an owner.Guard.
package ownertest

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"gregor/internal/protocol/ident"
	"gregor/internal/tiered/catalog"
)

// Tokens is an in-memory fake of owner.Tokens. The zero value has no tokens.
type Tokens struct {
	Changed atomic.Int64 // the value that Changes returns
	Hangs   atomic.Bool  // if true, calls block until their context ends

	mu     sync.Mutex
	tokens []catalog.Token
}

// NewToken implements owner.Tokens.
func (t *Tokens) NewToken(ctx context.Context) (catalog.Token, error) {
	if err := t.await(ctx); err != nil {
		return catalog.Token{}, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	token := catalog.Token{Offset: int64(len(t.tokens)), ID: ident.NewUUID()}
	t.tokens = append(t.tokens, token)
	return token, nil
}

// HasToken implements owner.Tokens.
func (t *Tokens) HasToken(ctx context.Context, token catalog.Token) (bool, error) {
	err := t.await(ctx)
	return slices.Contains(t.All(), token), err
}

// Changes implements owner.Tokens.
func (t *Tokens) Changes() int64 { return t.Changed.Load() }

func (t *Tokens) await(ctx context.Context) error {
	if t.Hangs.Load() {
		<-ctx.Done()
	}
	return ctx.Err()
}

// All returns the tokens that were written.
func (t *Tokens) All() []catalog.Token {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.tokens)
}

// Set replaces all stored tokens.
func (t *Tokens) Set(tokens []catalog.Token) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.tokens = tokens
}
