package controller

import (
	"math"
	"slices"
	"strings"

	"gregor/internal/auth/token"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// checkTokens returns an error if delegation tokens are disabled, or not supported by the
// metadata.version.
func (m *machine) checkTokens(e env) *apiError {
	switch {
	case e.config.String(token.SecretKey) == "":
		return standardError(kerr.DelegationTokenAuthDisabled)
	case !m.hard.image.HasDelegationTokens():
		return standardError(kerr.UnsupportedVersion)
	}
	return nil
}

// createToken handles CreateDelegationToken (KIP-48, KIP-373). The broker has checked whether the
// client may have a token for this owner.
func (m *machine) createToken(e env, from Caller, req *kmsg.CreateDelegationTokenRequest) decision {
	owner := TokenOwner(from.Principal, req)
	resp := req.ResponseKind().(*kmsg.CreateDelegationTokenResponse)
	if !principalFits(owner) || !principalFits(from.Principal) {
		resp.ErrorCode = kerr.InvalidRequest.Code
		return decision{reply: resp}
	}
	resp.PrincipalType, resp.PrincipalName, _ = strings.Cut(owner, ":")
	resp.TokenRequesterPrincipalType, resp.TokenRequesterPrincipalName, _ = strings.Cut(from.Principal, ":")
	if err := m.checkTokens(e); err != nil {
		resp.ErrorCode = err.errorCode()
		return decision{reply: resp}
	}
	r := &metadata.DelegationTokenRecord{Owner: owner, Requester: from.Principal, IssueTimestamp: e.wallMs(), Renewers: []string{}}
	for _, renewer := range req.Renewers {
		if renewer.PrincipalType != "User" {
			resp.ErrorCode = kerr.InvalidPrincipalType.Code
			return decision{reply: resp}
		}
		r.Renewers = append(r.Renewers, principal(&renewer.PrincipalType, renewer.PrincipalName))
	}
	lifetime := e.config.Int64("delegation.token.max.lifetime.ms")
	if req.MaxLifetimeMillis > 0 {
		lifetime = min(lifetime, req.MaxLifetimeMillis)
	}
	r.MaxTimestamp = addCapped(e.wallMs(), lifetime)
	r.ExpirationTimestamp = min(r.MaxTimestamp, addCapped(e.wallMs(), e.config.Int64("delegation.token.expiry.time.ms")))
	r.TokenID = e.newUUID().String()
	resp.IssueTimestamp, resp.ExpiryTimestamp, resp.MaxTimestamp = r.IssueTimestamp, r.ExpirationTimestamp, r.MaxTimestamp
	resp.TokenID, resp.HMAC = r.TokenID, token.HMAC(e.config.String(token.SecretKey), r.TokenID)
	return decision{records: []metadata.Record{r}, reply: resp}
}

// principalFits reports whether both parts of "Type:name" are short enough for a string field in a
// response. An overlong name can come from a login. It can also come from a request whose principal
// type contains a colon, because the text after that colon becomes part of the name.
func principalFits(principal string) bool {
	kind, name, _ := strings.Cut(principal, ":")
	return len(kind) <= maxText && len(name) <= maxText
}

// TokenOwner returns the principal that will own a new token: the owner in the request, or else the
// requester.
func TokenOwner(requester string, req *kmsg.CreateDelegationTokenRequest) string {
	if req.OwnerPrincipalName == nil || *req.OwnerPrincipalName == "" {
		return requester
	}
	return principal(req.OwnerPrincipalType, *req.OwnerPrincipalName)
}

// principal formats a principal as "Type:name". The default type is User.
func principal(kind *string, name string) string {
	if kind == nil {
		return "User:" + name
	}
	return *kind + ":" + name
}

// addCapped adds a duration to a time, without overflow.
func addCapped(nowMs, durationMs int64) int64 {
	if nowMs > math.MaxInt64-durationMs {
		return math.MaxInt64
	}
	return nowMs + durationMs
}

// renewToken handles RenewDelegationToken.
func (m *machine) renewToken(e env, from Caller, req *kmsg.RenewDelegationTokenRequest) decision {
	resp := req.ResponseKind().(*kmsg.RenewDelegationTokenResponse)
	r, err := m.tokenOf(e, from, req.HMAC, true)
	if err != nil {
		resp.ErrorCode = err.errorCode()
		return decision{reply: resp}
	}
	period := e.config.Int64("delegation.token.expiry.time.ms")
	if req.RenewTimeMillis > 0 {
		period = min(period, req.RenewTimeMillis)
	}
	resp.ExpiryTimestamp = min(r.MaxTimestamp, addCapped(e.wallMs(), period))
	return decision{records: []metadata.Record{expiringAt(r, resp.ExpiryTimestamp)}, reply: resp}
}

// expireToken handles ExpireDelegationToken. A negative period removes the token at once, even if
// it has expired.
func (m *machine) expireToken(e env, from Caller, req *kmsg.ExpireDelegationTokenRequest) decision {
	resp := req.ResponseKind().(*kmsg.ExpireDelegationTokenResponse)
	now := req.ExpiryPeriodMillis < 0
	r, err := m.tokenOf(e, from, req.HMAC, !now)
	if err != nil {
		resp.ErrorCode = err.errorCode()
		return decision{reply: resp}
	}
	if now {
		resp.ExpiryTimestamp = e.wallMs()
		return decision{records: []metadata.Record{&metadata.RemoveDelegationTokenRecord{TokenID: r.TokenID}}, reply: resp}
	}
	resp.ExpiryTimestamp = min(r.MaxTimestamp, addCapped(e.wallMs(), req.ExpiryPeriodMillis))
	return decision{records: []metadata.Record{expiringAt(r, resp.ExpiryTimestamp)}, reply: resp}
}

// tokenOf returns the token with the given HMAC, if the client is its owner or one of its renewers.
func (m *machine) tokenOf(e env, from Caller, hmac []byte, mustBeValid bool) (*metadata.DelegationTokenRecord, *apiError) {
	if err := m.checkTokens(e); err != nil {
		return nil, err
	}
	r := m.tokens.find(m.hard.image, e.config.String(token.SecretKey), hmac)
	switch {
	case r == nil:
		return nil, standardError(kerr.DelegationTokenNotFound)
	case mustBeValid && hasExpired(r, e.wallMs()):
		return nil, standardError(kerr.DelegationTokenExpired)
	case r.Owner != from.Principal && !slices.Contains(r.Renewers, from.Principal):
		return nil, standardError(kerr.DelegationTokenOwnerMismatch)
	}
	return r, nil
}

func hasExpired(r *metadata.DelegationTokenRecord, nowMs int64) bool {
	return r.MaxTimestamp < nowMs || r.ExpirationTimestamp < nowMs
}

func expiringAt(r *metadata.DelegationTokenRecord, ms int64) *metadata.DelegationTokenRecord {
	next := *r
	next.ExpirationTimestamp = ms
	return &next
}

// removeExpiredTokens returns the records that delete expired delegation tokens, and the time until
// the next check. It checks once per delegation.token.expiry.check.interval.ms.
func (m *machine) removeExpiredTokens(e env) (records []metadata.Record, nextMs int64) {
	interval := e.config.Int64("delegation.token.expiry.check.interval.ms")
	if m.soft.tokensDueMs == 0 {
		m.soft.tokensDueMs = addCapped(e.nowMs, interval)
	}
	if e.nowMs >= m.soft.tokensDueMs {
		m.soft.tokensDueMs = addCapped(e.nowMs, interval)
		for r := range m.hard.image.DelegationTokens() {
			if hasExpired(r, e.wallMs()) {
				records = append(records, &metadata.RemoveDelegationTokenRecord{TokenID: r.TokenID})
			}
		}
		m.tokens.update(m.hard.image, e.config.String(token.SecretKey))
	}
	return records, m.soft.tokensDueMs - e.nowMs
}

// tokenIndex finds delegation tokens by their HMAC, which the metadata records do not store.
type tokenIndex struct {
	changed []string          // ids of tokens that were created or removed since byHMAC was updated
	byHMAC  map[string]string // maps an HMAC to its token id
}

func newTokenIndex(image *metadata.Image) tokenIndex {
	x := tokenIndex{byHMAC: map[string]string{}}
	for r := range image.DelegationTokens() {
		x.changed = append(x.changed, r.TokenID)
	}
	return x
}

func (x *tokenIndex) apply(records []metadata.Record) {
	for _, r := range records {
		switch r := r.(type) {
		case *metadata.DelegationTokenRecord:
			x.changed = append(x.changed, r.TokenID)
		case *metadata.RemoveDelegationTokenRecord:
			x.changed = append(x.changed, r.TokenID)
		}
	}
}

func (x *tokenIndex) update(image *metadata.Image, secret string) {
	for _, id := range x.changed {
		hmac := string(token.HMAC(secret, id))
		if image.DelegationToken(id) != nil {
			x.byHMAC[hmac] = id
		} else {
			delete(x.byHMAC, hmac)
		}
	}
	x.changed = nil
}

func (x *tokenIndex) find(image *metadata.Image, secret string, hmac []byte) *metadata.DelegationTokenRecord {
	x.update(image, secret)
	id, ok := x.byHMAC[string(hmac)]
	if !ok {
		return nil
	}
	return image.DelegationToken(id)
}
