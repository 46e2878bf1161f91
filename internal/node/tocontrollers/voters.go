package tocontrollers

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/config"
	"gregor/internal/metadata"
)

const (
	usualVoters = 3
	// portDistance is added to a broker's port to get the port of its controller, as in the sample
	// files.
	portDistance = 10_000
)

// voters are the members of a quorum, in the order of their ids.
type voters []config.Voter

// String returns the value of controller.quorum.voters.
func (vs voters) String() string {
	var list []string
	for _, v := range vs {
		list = append(list, v.String())
	}
	return strings.Join(list, ",")
}

func (vs voters) ids() (ids []int32) {
	for _, v := range vs {
		ids = append(ids, v.ID)
	}
	return ids
}

func (vs voters) find(id int32) (config.Voter, bool) {
	if i := slices.Index(vs.ids(), id); i >= 0 {
		return vs[i], true
	}
	return config.Voter{}, false
}

// chooseVoters parses the value of --voters, or picks default voters if the value is empty. Each
// voter must be an existing broker. If a voter is given without an address, the address is derived
// from that broker's listener with the given name.
func chooseVoters(option string, image *metadata.Image, listener string) (voters, error) {
	items := strings.FieldsFunc(option, func(r rune) bool { return r == ',' || r == ' ' })
	if option == "" {
		for _, id := range defaultVoters(image) {
			items = append(items, fmt.Sprint(id))
		}
	}
	if len(items) == 0 {
		return nil, errors.New("there is no voter; name registered brokers with --voters")
	}
	isTaken := func(v config.Voter) bool {
		return listenerAt(v, image) != nil || slices.ContainsFunc(items, func(item string) bool {
			return strings.HasSuffix(item, "@"+v.Addr())
		})
	}
	for i, item := range items {
		idText, _, hasAddress := strings.Cut(item, "@")
		id, err := strconv.ParseInt(idText, 10, 32)
		b := image.Broker(int32(id))
		if err != nil || b == nil {
			return nil, fmt.Errorf(
				"--voters: %q is not the id of a broker of this cluster; the first voters are brokers, and other controllers can be added afterwards",
				idText)
		}
		if hasAddress {
			continue
		}
		e, ok := b.Endpoint(listener)
		v := config.Voter{ID: b.ID, Host: e.Host, Port: int(e.Port) + portDistance}
		for isTaken(v) {
			v.Port++
		}
		if !ok || v.Port > math.MaxUint16 {
			return nil, fmt.Errorf(
				"no address for a controller follows from listener %s of broker %d; give each voter in --voters as ID@HOST:PORT",
				listener, id)
		}
		items[i] = v.String()
	}
	chosen, err := config.ParseVoters(items)
	for _, v := range chosen {
		if b := listenerAt(v, image); b != nil {
			return nil, fmt.Errorf("--voters: %s is the address of a listener of broker %d; give the controller a port of its own",
				v.Addr(), b.ID)
		}
	}
	slices.SortFunc(chosen, func(a, b config.Voter) int { return cmp.Compare(a.ID, b.ID) })
	return chosen, err
}

// listenerAt returns the broker whose registered listener already uses v's address, or nil. It
// searches the metadata instead of testing the port, because the port looks free while that broker
// is stopped.
func listenerAt(v config.Voter, image *metadata.Image) *metadata.Broker {
	for b := range image.Brokers() {
		for _, e := range b.Endpoints {
			if int(e.Port) == v.Port && (e.Host == v.Host || b.ID == v.ID) {
				return b
			}
		}
	}
	return nil
}

// defaultVoters picks the brokers that become controllers if the user names none. It prefers
// different racks, and then low ids. Brokers without replicas come last, because they may have been
// decommissioned and still be registered. The choice does not depend on which brokers are running.
func defaultVoters(image *metadata.Image) (ids []int32) {
	hasReplicas := map[int32]bool{}
	for t := range image.Topics() {
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				hasReplicas[id] = true
			}
		}
	}
	inRack := map[string]int{}
	cost := func(b *metadata.Broker) int {
		if !hasReplicas[b.ID] {
			return usualVoters + inRack[rackOf(b)]
		}
		return inRack[rackOf(b)]
	}
	left := slices.Collect(image.Brokers())
	for len(ids) < usualVoters && len(left) > 0 {
		slices.SortFunc(left, func(a, b *metadata.Broker) int { return cmp.Or(cmp.Compare(cost(a), cost(b)), cmp.Compare(a.ID, b.ID)) })
		ids = append(ids, left[0].ID)
		inRack[rackOf(left[0])]++
		left = left[1:]
	}
	return ids
}

func rackOf(b *metadata.Broker) string {
	if b.Rack == nil {
		return ""
	}
	return *b.Rack
}
