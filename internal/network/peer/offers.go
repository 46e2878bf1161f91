package peer

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// offersTag is the tagged field of an ApiVersions response that lists the keys of private requests
// which the node serves.
const offersTag = 26490

// needsOffer marks a private request that Apache Kafka, and some listeners of gregor, do not serve.
// A peer closes the connection when it receives an unknown request, so a marked request fails
// locally with ErrUnsupported unless the peer has listed its key with Offer.
type needsOffer interface{ NeedsOffer() }

// Offer adds a tagged field to an ApiVersions response. The field lists the private API keys that
// this node serves. Call Offer only if the request's client software name equals SoftwareName.
func Offer(resp *kmsg.ApiVersionsResponse, keys ...int16) {
	var value []byte
	for _, key := range keys {
		value = binary.BigEndian.AppendUint16(value, uint16(key))
	}
	resp.UnknownTags.Set(offersTag, value)
}

// offered returns the keys of the private requests that a peer has listed in its ApiVersions
// response; see Offer.
func offered(resp *kmsg.ApiVersionsResponse) []int16 {
	var keys []int16
	value, _ := tagged.Value(&resp.UnknownTags, offersTag)
	for ; len(value) >= 2; value = value[2:] {
		keys = append(keys, int16(binary.BigEndian.Uint16(value)))
	}
	return keys
}
