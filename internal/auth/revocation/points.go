package revocation

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"
)

// maxDownloadsBytes limits the memory for all CRLs that were downloaded from distribution points.
const maxDownloadsBytes = 256 << 20

// download contains the CRLs of one issuer that were fetched from one URL.
type download struct {
	lists     []*list
	digest    [sha256.Size]byte
	condition http.Header // headers for the next conditional GET
}

func (d download) sizeBytes() (n int) {
	for _, l := range d.lists {
		n += l.sizeBytes()
	}
	return n
}

// askPoints consults the certificate's CRL distribution points in order, until the status is known.
func (c *Checker) askPoints(ctx context.Context, q *question, f *finding) {
	asked := false
	for _, p := range pointsOf(q.cert) {
		for _, n := range p.names {
			if f.settled() || n.kind != tagURI || !isHTTP(n.value) {
				continue
			}
			if q.maxAge == offline {
				f.covered = allReasons
				return
			}
			asked = true
			d, err := c.downloads.get(ctx, q.cacheKey(n.value), q.maxAge, func(ctx context.Context, before *download) (*download, error) {
				d, err := c.download(ctx, q, n.value, before)
				if err != nil && before != nil && ctx.Err() == nil {
					c.warn("a revocation list cannot be fetched; the old one stays in force until it expires",
						"address", redacted(n.value), "error", err.Error())
				}
				return d, err
			})
			if err != nil {
				f.addCause("no usable list from %s: %v", redacted(n.value), err)
			}
			if d != nil {
				f.addFetched(err, func() { q.consult(d.lists, p.reasons, f) })
			}
		}
	}
	if !asked {
		f.addCause("it names no distribution point with http or https, so its list must be in %s", locationKey)
	}
}

// download fetches the CRLs at a URL. An attacker on the network can forge plain HTTP responses, so
// only CRLs that the issuer has signed are kept, and an older CRL never replaces a newer CRL.
func (c *Checker) download(ctx context.Context, q *question, address string, before *download) (*download, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	if before != nil {
		req.Header = before.condition.Clone()
	}
	body, header, err := c.listFetcher.do(req)
	if before != nil && errors.Is(err, errNotModified) {
		return before, nil
	}
	if err != nil {
		return nil, err
	}
	d := &download{digest: sha256.Sum256(body), condition: conditionFor(header)}
	if before != nil && before.digest == d.digest {
		d.lists = before.lists
		return d, nil
	}
	lists, err := parseLists(body, redacted(address))
	if err != nil {
		return nil, fmt.Errorf("its answer: %w", err)
	}
	d.lists = slices.DeleteFunc(slices.Clone(lists), func(l *list) bool { return q.checkSigner(l) != nil })
	if len(d.lists) == 0 {
		return nil, fmt.Errorf("its list %w", q.checkSigner(lists[0]))
	}
	if before == nil {
		return d, nil
	}
	now := time.Now()
	if len(rolledBack(before.lists, d.lists, now)) > 0 {
		return nil, errors.New("it has an older list than before")
	}
	// Keep each unexpired CRL unless the download has a replacement for it. The stored CRL is what
	// lets us detect a replay of an older version. An attacker must not be able to evict it by
	// serving a delta CRL, or a CRL with another scope.
	for _, old := range before.lists {
		if old.checkTime(now) == nil && !slices.ContainsFunc(d.lists, old.sameKind) {
			d.lists = append(d.lists, old)
		}
	}
	return d, nil
}

// conditionFor returns the headers for a conditional GET, given the previous response's headers. It
// returns none if the file had only just been modified. Servers derive both Last-Modified and ETag
// from a time in whole seconds, so another change in the same second would never be noticed.
func conditionFor(answer http.Header) http.Header {
	condition := http.Header{}
	modified, err := http.ParseTime(answer.Get("Last-Modified"))
	if err == nil {
		sent, err := http.ParseTime(answer.Get("Date"))
		if err != nil || sent.Sub(modified) < 2*time.Second {
			return condition
		}
		condition.Set("If-Modified-Since", answer.Get("Last-Modified"))
	}
	if tag := answer.Get("Etag"); tag != "" {
		condition.Set("If-None-Match", tag)
	}
	return condition
}
