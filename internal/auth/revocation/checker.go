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
)

// warnEvery is how often a Checker repeats a warning.
const warnEvery = time.Minute

// faultLasts is how long a server counts as failing after the last warning. It is asked only when a certificate is checked.
const faultLasts = 5 * warnEvery

// Options are what a Checker needs from the TLS settings around it.
type Options struct {
	Log *slog.Logger
	// Trusted are the certificates of the trust store.
	Trusted []*x509.Certificate
	// FormatName writes the subject or the issuer of a certificate as Java does.
	FormatName func(raw []byte) string
	// CheckAlgorithm returns why a signature of a list or an answer is too weak.
	CheckAlgorithm func(algorithm x509.SignatureAlgorithm, signer *x509.Certificate) error
	// Previous is the Checker that the new one replaces, or nil. Its lists and answers stay in use.
	Previous *Checker
}

// Checker tells whether certificates are revoked. A nil Checker accepts all. Any goroutine may call its methods.
type Checker struct {
	policy      *policy
	options     Options
	files       *files // nil without ssl.crl.location
	listFetcher *fetcher
	downloads   *cache[download]
	responders  *responders

	mu     sync.Mutex
	warned map[string]warning // by message
}

// warning is the last time that a warning was written.
type warning struct {
	at    time.Time
	cause string
}

// New reads the settings and the files that they name. It returns nil if they ask for no checks.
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
			answers:         newCache(maxAnswersBytes, func(answer) int { return 0 }),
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

// Warnings says what is wrong with the settings, although they can be used.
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
	// Chains are the verified chains of its certificate, at least one. Each ends with a certificate of the trust store, which is not checked.
	Chains [][]*x509.Certificate
	// Staple is the OCSP answer that a server has sent about its own certificate, or nil.
	Staple []byte
}

// Check returns the chain with which a peer may connect, or else a *RevokedError, an *UnknownError or the error of ctx.
// A fetch that it has begun may outlast the deadline of ctx, but not its cancellation.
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

// CheckOffline is Check without any request and any warning. A source that could be asked is taken to know nothing against the peer.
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

// checkPeer needs one chain that is good as a whole. Without one a revocation goes first, because soft failure does not excuse it.
func (c *Checker) checkPeer(ctx context.Context, peer Peer, maxAge time.Duration) ([]*x509.Certificate, error) {
	var worst error
	for _, chain := range peer.Chains {
		err := c.checkChain(ctx, chain, peer.Staple, maxAge)
		if err == nil {
			return chain, nil
		}
		// A caller that has run out of time has not asked every source. That is no soft failure, because a client can bring it about.
		if ctx.Err() != nil {
			return nil, fmt.Errorf("the check for revocation was not finished: %w (%v)", ctx.Err(), err)
		}
		if _, revoked := errors.AsType[*RevokedError](err); revoked || worst == nil {
			worst = err
		}
	}
	return nil, worst
}

// checkChain begins at the top, so that no address is fetched which a revoked authority has written into a certificate.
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

// question is whether one certificate is revoked.
type question struct {
	cert, issuer   *x509.Certificate
	issuerName     string // see nameKey
	issuerIsAnchor bool
	staple         []byte
	maxAge         time.Duration // of what was fetched before
	checkAlgorithm func(x509.SignatureAlgorithm, *x509.Certificate) error
}

// cacheKey has the issuer in it, so that a certificate of one authority cannot change what is known about those of another.
func (q *question) cacheKey(address string) string {
	issuer := sha256.Sum256(slices.Concat(q.issuer.RawSubject, q.issuer.RawSubjectPublicKeyInfo))
	return string(issuer[:]) + address + " "
}

// find asks the sources. A revocation in a file always counts. Then come OCSP and the distribution points, in Java's order. A file
// shows a certificate to be good only if they cannot tell, because they know of later revocations. The same goes for a staple, which
// the peer has chosen.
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
	if ctx.Err() == nil {
		f.covered |= f.coveredBefore | local.covered
	}
	return f
}

// warn writes a warning, unless it has written the same message in the last minute. The last argument is the cause.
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

// Reload reads the files of lists that have changed. A check does that too.
func (c *Checker) Reload() {
	if c != nil && c.files != nil {
		c.files.refresh()
	}
}

// Faults says which lists are outdated or unreadable, and which servers have failed lately. It waits for no file and no server.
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
