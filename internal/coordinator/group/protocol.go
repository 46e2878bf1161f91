package group

import (
	"encoding/binary"

	"gregor/internal/base/javahash"
)

// consumerProtocolType is the protocol type of consumers. Other users of the group protocol, such
// as Connect, have their own.
const consumerProtocolType = "consumer"

// selectProtocol chooses the assignment protocol. Each member votes for its first protocol that all
// members offer, and the most votes win. The group must have members.
//
// In a tie, Kafka takes the first entry of a Java HashMap of the votes. selectProtocol imitates
// that order, so that a group keeps its assignor when its coordinator moves between Kafka and
// gregor. Within one hash bucket Kafka's order depends on random member ids; here the preference of
// the oldest member decides.
func (l *live) selectProtocol() string {
	votes := map[string]int{}
	for _, m := range l.order {
		for i := range m.protocols {
			if name := m.protocols[i].name; l.offered[name] == len(l.members) {
				votes[name]++
				break
			}
		}
	}
	var candidates []string
	for _, p := range l.oldest.protocols {
		if votes[p.name] > 0 {
			candidates = append(candidates, p.name)
		}
	}
	javahash.Sort(candidates, func(name string) string { return name })
	best := ""
	most := 0
	for _, name := range candidates {
		if votes[name] > most {
			best, most = name, votes[name]
		}
	}
	return best
}

// subscribedTopics returns the topics that the members of a classic group subscribe to. It returns
// nil if they are unknown, for example because the members are not consumers, or because a
// subscription cannot be decoded.
func (l *live) subscribedTopics() map[string]struct{} {
	if !l.usesConsumerProtocol() {
		return nil
	}
	topics := map[string]struct{}{}
	if len(l.members) > 0 && l.protocol == nil {
		return nil
	}
	for _, m := range l.order {
		if !readSubscription(m.metadata(*l.protocol), topics) {
			return nil
		}
	}
	return topics
}

// readSubscription decodes the ConsumerProtocolSubscription in b, and adds its topics to the given
// set. It reads only the first two fields, the version and the topics, and returns false if they
// are malformed. All versions of the format begin with these fields.
func readSubscription(b []byte, into map[string]struct{}) bool {
	if len(b) < 6 {
		return false
	}
	n := int(int32(binary.BigEndian.Uint32(b[2:])))
	b = b[6:]
	if n < 0 || n > len(b)/2 {
		return false
	}
	for range n {
		if len(b) < 2 {
			return false
		}
		size := int(binary.BigEndian.Uint16(b))
		if size > len(b)-2 || size > 1<<15-1 {
			return false
		}
		// look up first, because only an insertion allocates the string
		if _, known := into[string(b[2:2+size])]; !known {
			into[string(b[2:2+size])] = struct{}{}
		}
		b = b[2+size:]
	}
	return true
}
