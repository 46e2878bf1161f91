package peer

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// FirstPrivateKey is the lowest API key of the private requests between gregor nodes. ApiVersions
// does not list them, so their version is not negotiated.
const FirstPrivateKey = 26000

// SoftwareName is the client software name in ApiVersions requests between nodes (KIP-511).
const SoftwareName = "gregor-node"

// BrokerClientPrefix begins the client id with which a broker connects to another, as in Apache
// Kafka.
const BrokerClientPrefix = "broker-"

const softwareVersion = "4.4.0"

// GregorTag is an empty tagged field by which an ApiVersions response tells another node that it
// comes from gregor.
const GregorTag = 26482

// TieringTag is an empty tagged field of an ApiVersions response. Every gregor node must send it,
// because a follower of release 0.4.0 otherwise ignores the log start offset of a tiered leader.
const TieringTag = 26491

// HasGregorTag reports whether an ApiVersions response contains the tagged field that identifies a
// gregor node. A node sends the field only if the request's client software name is [SoftwareName].
func HasGregorTag(resp *kmsg.ApiVersionsResponse) bool {
	return tagged.Has(&resp.UnknownTags, GregorTag)
}

// IsApacheController reports whether the peer is an Apache Kafka controller: it supports Vote, and
// does not identify itself as gregor.
func (c *Conn) IsApacheController() bool {
	_, votes := c.versions[int16(kmsg.Vote)]
	return votes && !c.gregor
}

// IsApacheBroker reports whether the peer is an Apache Kafka broker.
func (c *Conn) IsApacheBroker() bool {
	_, produces := c.versions[int16(kmsg.Produce)]
	return produces && !c.gregor
}

// IsStarting reports whether the peer supports only ApiVersions, as a node does until its
// controller has started. The caller must reconnect later to learn the full list of APIs.
func (c *Conn) IsStarting() bool { return len(c.versions) == 1 }

type versionRange struct{ min, max int16 }

// negotiate asks which versions the peer supports. A peer that does not support our version of
// ApiVersions answers in version 0 (KIP-511), and gets a second request in that version.
func (c *Conn) negotiate(ctx context.Context) error {
	resp, err := c.askVersions(ctx, 3)
	if err == nil && resp.ErrorCode == kerr.UnsupportedVersion.Code {
		resp, err = c.askVersions(ctx, 0)
	}
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return fmt.Errorf("ApiVersions: %w", err)
	}
	c.gregor = HasGregorTag(resp)
	c.checksIdentity = tagged.Has(&resp.UnknownTags, ChecksIdentityTag)
	c.offers = offered(resp)
	c.versions = make(map[int16]versionRange, len(resp.ApiKeys))
	for _, k := range resp.ApiKeys {
		c.versions[k.ApiKey] = versionRange{k.MinVersion, k.MaxVersion}
	}
	return nil
}

func (c *Conn) askVersions(ctx context.Context, version int16) (*kmsg.ApiVersionsResponse, error) {
	req := versionsRequest{kmsg.NewPtrApiVersionsRequest()}
	req.ClientSoftwareName, req.ClientSoftwareVersion = SoftwareName, softwareVersion
	if c.o.AnyOrder {
		req.UnknownTags.Set(anyOrderTag, nil)
	}
	req.SetVersion(version)
	resp, err := c.doAs(ctx, req)
	if err != nil {
		return nil, err
	}
	return resp.(versionsResponse).ApiVersionsResponse, nil
}

// versionsRequest is an ApiVersions request that also accepts an UNSUPPORTED_VERSION response,
// which is always encoded in version 0.
type versionsRequest struct{ *kmsg.ApiVersionsRequest }

func (r versionsRequest) ResponseKind() kmsg.Response {
	return versionsResponse{r.ApiVersionsRequest.ResponseKind().(*kmsg.ApiVersionsResponse)}
}

type versionsResponse struct{ *kmsg.ApiVersionsResponse }

// detectVersionZero switches the response to version 0 if body contains UNSUPPORTED_VERSION. The
// error code is the first field in all versions.
func (r versionsResponse) detectVersionZero(body []byte) {
	if len(body) >= 2 && int16(binary.BigEndian.Uint16(body)) == kerr.UnsupportedVersion.Code {
		r.SetVersion(0)
	}
}

// Version returns the version in which a request is sent. It returns false if the peer does not
// support the request.
func (c *Conn) Version(req kmsg.Request) (int16, bool) {
	v, err := c.version(req)
	return v, err == nil
}

// version returns the highest version that both sides support.
func (c *Conn) version(req kmsg.Request) (int16, error) {
	if req.Key() >= FirstPrivateKey {
		if _, needs := req.(needsOffer); needs && !slices.Contains(c.offers, req.Key()) {
			return 0, fmt.Errorf("%w: key %d at %s", ErrUnsupported, req.Key(), c.o.Addr)
		}
		return req.GetVersion(), nil
	}
	r, ok := c.versions[req.Key()]
	v := min(req.MaxVersion(), r.max)
	if !ok || v < r.min {
		return 0, fmt.Errorf("%w: %s at %s", ErrUnsupported, kmsg.NameForKey(req.Key()), c.o.Addr)
	}
	return v, nil
}
