package s3

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	signing "github.com/minio/minio-go/v7/pkg/credentials"

	"gregor/internal/base/backoff"
	"gregor/internal/storage/objstore"
	"gregor/internal/storage/objstore/credentials"
)

const (
	// maxTries limits the attempts of one request. It is low, because callers retry with longer
	// pauses, and report persistent failures.
	maxTries = 4
	// firstPause is the backoff after the first failed attempt.
	firstPause = 100 * time.Millisecond
)

var errClosed = errors.New("the store has been closed")

type store struct {
	o           Options
	endpoint    *url.URL
	transports  transports
	credentials *credentials.Provider
	parts       chan struct{} // parts is a semaphore that limits the upload parts in memory.

	ctx        context.Context // ctx is cancelled by Close.
	cancel     context.CancelCauseFunc
	background sync.WaitGroup

	// The following fields record which features the server has turned out to support.
	conditions   atomic.Int32 // one of the conditions* constants
	noBulkDelete atomic.Bool
	bareETags    atomic.Bool // bareETags is set if If-Match last worked with an unquoted ETag.
	hasMatched   atomic.Bool // hasMatched is set once a write with If-Match has succeeded.

	mu     sync.Mutex
	region string
	client *client // client is cached until the keys or the region change.
}

// client is a minio-go client that is bound to one set of credentials and one region.
type client struct {
	*minio.Core
	keys   credentials.Keys
	region string
}

// New returns a store that keeps its objects in an S3 bucket. It validates the options and reads
// o.CAFile, but does not contact the server.
func New(o Options) (objstore.Store, error) {
	if err := o.complete(); err != nil {
		return nil, err
	}
	transport, err := newTransports(o)
	if err != nil {
		return nil, err
	}
	s, err := newStore(o, transport)
	if err != nil {
		return nil, err
	}
	return s, nil
}

func newStore(o Options, transport transports) (*store, error) {
	endpoint, err := parseEndpoint(o.Endpoint)
	if err != nil {
		return nil, err
	}
	region, err := o.firstRegion(endpoint)
	if err != nil {
		return nil, err
	}
	s := &store{o: o, endpoint: endpoint, transports: transport, region: region}
	s.parts = make(chan struct{}, max(o.UploadBytes/o.PartBytes, 1))
	if _, err := s.clientFor(credentials.Keys{}); err != nil {
		return nil, fmt.Errorf("the endpoint %s: %w", endpoint, err)
	}
	host := credentials.Host{Getenv: o.Getenv, Region: o.Region, Remote: transport.tokenService, Local: transport.local}
	s.credentials, err = credentials.New(o.Credentials, host)
	if err != nil {
		return nil, err
	}
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	return s, nil
}

func (s *store) String() string { return fmt.Sprintf("the bucket %s at %s", s.o.Bucket, s.endpoint) }

// Close cancels all running requests and downloads.
func (s *store) Close() error {
	s.mu.Lock()
	s.cancel(errClosed)
	s.mu.Unlock()
	s.credentials.Close()
	s.background.Wait()
	s.transports.store.CloseIdleConnections()
	return nil
}

func (s *store) clientFor(keys credentials.Keys) (*client, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.client != nil && s.client.keys == keys && s.client.region == s.region {
		return s.client, nil
	}
	core, err := minio.NewCore(s.endpoint.Host, &minio.Options{
		Creds:        signing.NewStaticV4(keys.Access, keys.Secret, keys.Token),
		Secure:       s.endpoint.Scheme == "https",
		Transport:    answerCheck{next: &stallWatch{next: s.transports.store, timeout: s.o.StallTimeout}, region: s.region},
		Region:       s.region,
		BucketLookup: s.o.lookup(s.endpoint),
		MaxRetries:   1,
	})
	if err != nil {
		return nil, err
	}
	// minio-go rewrites every Amazon endpoint to its dual-stack host name by default. Firewalls and
	// VPC endpoints expect the plain names, so use dual-stack only if the endpoint asks for it, as
	// it must in an IPv6-only network.
	core.SetS3EnableDualstack(strings.Contains(s.endpoint.Host, ".dualstack."))
	s.client = &client{Core: core, keys: keys, region: s.region}
	return s.client, nil
}

// request performs one attempt of an S3 request. It must be safe to repeat.
type request func(ctx context.Context, c *client) error

// call retries a request until it succeeds, fails permanently, or has been sent maxTries times.
func (s *store) call(ctx context.Context, send request) error {
	release, err := s.open(ctx, send)
	release()
	return err
}

// open is like call, but keeps the context of the successful attempt alive until release is called,
// so that the caller can read the response body.
func (s *store) open(ctx context.Context, send request) (release func(), err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(s.ctx, func() { cancel(errClosed) })
	release = func() {
		stop()
		cancel(nil)
	}
	if s.ctx.Err() != nil {
		return release, errClosed
	}
	defer cancelAfter(s.o.CallTimeout, cancel, "the request with all of its tries")()

	var failure error
	pauses := backoff.Backoff{First: firstPause, Max: time.Second, Jitter: 0.5, Random: rand.Float64}
	for try := 1; ctx.Err() == nil; try++ {
		c, err := s.try(ctx, send)
		if err == nil {
			return release, nil
		}
		if ctx.Err() != nil {
			break
		}
		failure = explain(err, c)
		if try == maxTries || !s.shouldRetry(ctx, err, c) {
			return release, failure
		}
		pauses.Wait(ctx)
	}
	if failure != nil {
		return release, fmt.Errorf("%w; before that: %v", context.Cause(ctx), failure)
	}
	return release, context.Cause(ctx)
}

// try sends a request once, and returns the client that it used. It returns a nil client if it
// could not send the request at all, for example for lack of credentials.
func (s *store) try(ctx context.Context, send request) (*client, error) {
	keys, err := s.credentials.Get(ctx)
	if err != nil {
		return nil, err
	}
	c, err := s.clientFor(keys)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancelAfter(s.o.AttemptTimeout, cancel, "one try of the request")()
	err = send(ctx, c)
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return c, err
}

// cancelAfter calls cancel after the timeout, unless stop is called first. A timeout of 0 disables
// it.
func cancelAfter(timeout time.Duration, cancel context.CancelCauseFunc, what string) (stop func()) {
	if timeout == 0 {
		return func() {}
	}
	timer := time.AfterFunc(timeout, func() { cancel(fmt.Errorf("%s has reached its timeout of %v", what, timeout)) })
	return func() { timer.Stop() }
}

// shouldRetry reports whether a failed request should be retried. If the response calls for it,
// it first renews the keys or switches to the bucket's region.
func (s *store) shouldRetry(ctx context.Context, err error, c *client) bool {
	if c == nil {
		return !isPermanent(err)
	}
	answer := answerOf(err)
	if namesOtherRegion(answer, c.region) && s.o.Region == "" {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.region = answer.Region
		return true
	}
	if rejectsKeys(answer) {
		keys, err := s.credentials.Renew(ctx)
		return err == nil && !keys.SameAs(c.keys)
	}
	return !isPermanent(err) && !errors.Is(err, errRedirected)
}

// describe adds the action, the key and the bucket to an error.
func (s *store) describe(action, key string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s %q in %s: %w", action, key, s, err)
}
