package revocation

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/internal/auth/proxy"
	"gregor/internal/base/memory"
)

// warnEvery is how often a Checker repeats a warning.
const warnEvery = time.Minute

// faultLasts is how long a CRL or OCSP server is reported as failing after the last warning. The
// problem has to time out, because servers are contacted only when a certificate is checked.
const faultLasts = 5 * warnEvery

// Options contains the parts of the TLS configuration that a Checker needs.
type Options struct {
	Log *slog.Logger
	// Trusted are the certificates of the trust store.
	Trusted []*x509.Certificate
	// FormatName writes the subject or the issuer of a certificate as Java does.
	FormatName func(raw []byte) string
	// CheckAlgorithm returns an error if the signature of a CRL or OCSP response is too weak.
	CheckAlgorithm func(algorithm x509.SignatureAlgorithm, signer *x509.Certificate) error
	// Previous is the Checker that is being replaced, or nil. The new Checker takes over its
	// caches.
	Previous *Checker
}

// Checker checks whether certificates are revoked. A nil *Checker accepts every certificate. It is
// safe for concurrent use.
type Checker struct {
	policy      *policy
	options     Options
	files       *files // nil without ssl.crl.location
	listFetcher *fetcher
	downloads   getter[download]
	responders  *responders

	mu     sync.Mutex
	warned map[string]warning // the last occurrence of each warning, by message
}

// warning records when a warning was last logged, and its cause.
type warning struct {
	at    time.Time
	cause string
}

// New reads the settings and the CRL files that they name. It returns nil if revocation checks are
// disabled.
func New(settings func(key string) (value string, ok bool), o Options) (*Checker, error) {
	p, err := readPolicy(settings)
	if err != nil || !p.hasSource() {
		return nil, err
	}
	routes, err := proxy.New(settings)
	if err != nil {
		return nil, err
	}
	previous := o.Previous
	o.Previous = nil
	c := &Checker{
		policy: p, options: o, warned: map[string]warning{},
		listFetcher: newFetcher(routes, p.listTimeouts, maxListBytes, o.Trusted),
		downloads:   newCache(maxDownloadsBytes, download.sizeBytes),
		responders: &responders{
			responderPolicy: p.responder,
			signers:         p.responder.findSigners(o.Trusted, o.FormatName),
			fetcher:         newFetcher(routes, p.responder.timeouts, maxAnswerBytes, o.Trusted),
			answers:         newCache(memory.Fit(maxAnswersBytes), func(answer) int { return 0 }),
		},
	}
	if previous != nil {
		c.downloads = previous.downloads
		if slices.EqualFunc(previous.responders.signers, c.responders.signers, (*x509.Certificate).Equal) {
			c.responders.answers = previous.responders.answers
		}
	}
	switch {
	case previous != nil && slices.Equal(previous.policy.locations, p.locations):
		c.files = previous.files
	case len(p.locations) > 0:
		c.files, err = openFiles(p.locations, o.Log)
		if err != nil {
			return nil, err
		}
	}
	return c, nil
}

// Warnings returns messages about settings that are valid but probably unintended.
func (c *Checker) Warnings() (texts []string) {
	if c == nil {
		return nil
	}
	if c.policy.withoutJavaSwitch && c.policy.softFail {
		texts = append(texts, "Java's properties name a source of revocations, but "+javaCheckKey+" is not set; revoked certificates are "+
			"refused, and those that cannot be checked are accepted; set it to true to refuse these too, or to false for no checks")
	}
	r := c.responders
	if c.policy.ocsp && len(r.signers) == 0 && (r.subject != "" || r.serial != nil) {
		texts = append(texts, fmt.Sprintf("the trust store has no certificate for ocsp.responderCert* (%s); only answers of an authority, "+
			"or of a responder that it has appointed, count", cmp.Or(r.subject, r.issuer)))
	}
	return texts
}

// Peer is the other end of a TLS connection.
type Peer struct {
	// Chains contains at least one verified chain of the peer's certificate. Each chain ends with a
	// trust anchor, which is not checked for revocation.
	Chains [][]*x509.Certificate
	// Staple is the OCSP response that a server has stapled to its certificate, or nil.
	Staple []byte
}

// Check returns a chain of the peer that passes the revocation checks. Otherwise it returns a
// *RevokedError, an *UnknownError or the error of ctx. A fetch that Check has started may run past
// the deadline of ctx, but ends if ctx is canceled.
func (c *Checker) Check(ctx context.Context, peer Peer) ([]*x509.Certificate, error) {
	if c == nil {
		return peer.Chains[0], nil
	}
	chain, err := c.checkPeer(ctx, peer, handshakeMaxAge)
	if unknown, ok := errors.AsType[*UnknownError](err); ok && c.policy.softFail {
		c.warn("a certificate is accepted although it cannot be checked for revocation",
			"subject", unknown.Certificate.Subject.String(), "error", strings.Join(unknown.Causes, "; "))
		return peer.Chains[0], nil
	}
	return chain, err
}

// CheckOffline is like Check, but makes no network request and logs no warning. It assumes that any
// remote source would report the certificate as good.
func (c *Checker) CheckOffline(chains [][]*x509.Certificate) error {
	if c == nil {
		return nil
	}
	_, err := c.checkPeer(context.Background(), Peer{Chains: chains}, offline)
	if _, unknown := errors.AsType[*UnknownError](err); unknown && c.policy.softFail {
		return nil
	}
	return err
}

// checkPeer returns the first chain in which all certificates are good. If there is none, it
// prefers a RevokedError to an UnknownError. In soft-fail mode an UnknownError admits the peer,
// which must not happen if a certificate is known to be revoked.
func (c *Checker) checkPeer(ctx context.Context, peer Peer, maxAge time.Duration) ([]*x509.Certificate, error) {
	var worst error
	for _, chain := range peer.Chains {
		err := c.checkChain(ctx, chain, peer.Staple, maxAge)
		if err == nil {
			return chain, nil
		}
		// If ctx has ended, some OCSP or CRL servers were not asked. Do not return an UnknownError,
		// which admits the peer in soft-fail mode. A revoked client could otherwise get in by
		// stalling its handshake until ctx ends.
		if ctx.Err() != nil {
			return nil, fmt.Errorf("the check for revocation was not finished: %w (%v)", ctx.Err(), err)
		}
		if _, revoked := errors.AsType[*RevokedError](err); revoked || worst == nil {
			worst = err
		}
	}
	return nil, worst
}

// checkChain checks the certificates of one chain. It starts next to the root, so that it never
// fetches a URL that a revoked CA has put into a certificate.
func (c *Checker) checkChain(ctx context.Context, chain []*x509.Certificate, staple []byte, maxAge time.Duration) error {
	var unknown error
	for i := len(chain) - 2; i >= 0; i-- {
		if i > 0 && c.policy.leafOnly {
			continue
		}
		q := &question{
			cert: chain[i], issuer: chain[i+1], issuerName: nameKey(chain[i].Issuer), issuerIsAnchor: i == len(chain)-2,
			maxAge: maxAge, checkAlgorithm: c.options.CheckAlgorithm,
		}
		if i == 0 && c.policy.staples {
			q.staple = staple
		}
		f := c.find(ctx, q)
		if f.revoked != nil {
			return f.revoked
		}
		if !f.settled() && unknown == nil {
			unknown = &UnknownError{Certificate: q.cert, Causes: f.causes}
		}
	}
	return unknown
}

// question contains the inputs for checking the revocation status of one certificate.
type question struct {
	cert, issuer   *x509.Certificate
	issuerName     string // the issuer's name, normalized for comparison
	issuerIsAnchor bool
	staple         []byte
	maxAge         time.Duration // how old a cached CRL or OCSP response may be
	checkAlgorithm func(x509.SignatureAlgorithm, *x509.Certificate) error
}

// cacheKey returns the cache key for a URL. The key includes the issuer, so that a certificate from
// one CA cannot affect the cached results for another CA.
func (q *question) cacheKey(address string) string {
	issuer := sha256.Sum256(slices.Concat(q.issuer.RawSubject, q.issuer.RawSubjectPublicKeyInfo))
	return string(issuer[:]) + address + " "
}

// find determines whether one certificate is revoked. It first looks for a revocation in the local
// CRL files and in the stapled OCSP response. Then, like Java, it asks the OCSP responders, and
// finally the CRL distribution points.
func (c *Checker) find(ctx context.Context, q *question) finding {
	var local finding
	if c.files != nil {
		lists := c.files.of(q.issuerName)
		if len(lists) == 0 {
			local.addCause("%s has no list of %q", locationKey, q.cert.Issuer)
		}
		q.consult(lists, allReasons, &local)
	}
	if local.revoked == nil && len(q.staple) > 0 {
		c.responders.readStaple(q, q.staple, &local)
	}
	f := finding{revoked: local.revoked, causes: local.causes}
	if c.policy.ocsp && !f.settled() {
		c.responders.ask(ctx, q, &f)
	}
	if c.policy.points && !f.settled() {
		c.askPoints(ctx, q, &f)
	}
	// A CRL file, a stapled OCSP response or a cached response may say that the certificate is
	// good. Do not rely on that if ctx has cut short the requests to the OCSP and CRL servers. The
	// servers may know of a later revocation, and the peer can staple an old response on purpose.
	if ctx.Err() == nil {
		f.covered |= f.coveredBefore | local.covered
	}
	return f
}

// warn writes a warning, unless it has written the same message in the last minute. The last
// argument is the cause.
func (c *Checker) warn(message string, args ...any) {
	c.mu.Lock()
	due := time.Since(c.warned[message].at) >= warnEvery
	if due {
		c.warned[message] = warning{time.Now(), fmt.Sprint(args[len(args)-1])}
	}
	c.mu.Unlock()
	if due {
		c.options.Log.Warn(message, args...)
	}
}

// Reload reads the CRL files again if they have changed. Check also does that.
func (c *Checker) Reload() {
	if c != nil && c.files != nil {
		c.files.refresh()
	}
}

// Faults describes the CRLs that are outdated or unreadable, and the servers that have failed
// recently. It does no I/O.
func (c *Checker) Faults() (faults []string) {
	if c == nil {
		return nil
	}
	if c.files != nil {
		faults = slices.Clone(*c.files.faults.Load())
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for message, w := range c.warned {
		if time.Since(w.at) < faultLasts {
			faults = append(faults, message+": "+w.cause)
		}
	}
	slices.Sort(faults)
	return faults
}
