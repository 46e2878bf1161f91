package acl

import (
	"cmp"
	"errors"
	"net/netip"
	"strconv"
	"strings"
)

// hosts are the clients that an ACL is for.
type hosts struct {
	any   bool
	addrs netip.Prefix // the zero value has no address
}

// hostsOf reads the host of an ACL: "*", an address, or a range of addresses. Anything else, such as a name, fits no client, as in
// Kafka.
func hostsOf(host string) hosts {
	if host == "*" {
		return hosts{any: true}
	}
	if strings.Contains(host, "/") {
		addrs, _ := ParseRange(host)
		return hosts{addrs: addrs}
	}
	addr, err := netip.ParseAddr(host)
	if err != nil {
		return hosts{}
	}
	addr = addr.Unmap().WithZone("")
	return hosts{addrs: netip.PrefixFrom(addr, addr.BitLen())}
}

func (h *hosts) has(client netip.Addr) bool { return h.any || h.addrs.Contains(client) }

var errRange = errors.New("want an address, a slash and the number of bits that count, as in 10.1.0.0/16")

// ParseRange reads a range of addresses in CIDR notation. As in Kafka, the bits that do not count may be set, and numbers may begin with
// zeros.
func ParseRange(text string) (netip.Prefix, error) {
	if len(text) > maxRange {
		return netip.Prefix{}, errRange
	}
	address, bits, _ := strings.Cut(text, "/")
	n, err := strconv.ParseUint(bits, 10, 8)
	if err != nil {
		return netip.Prefix{}, errRange
	}
	if !strings.Contains(address, ":") {
		parts := strings.Split(address, ".")
		for i, part := range parts {
			if part != "" {
				parts[i] = cmp.Or(strings.TrimLeft(part, "0"), "0")
			}
		}
		address = strings.Join(parts, ".")
	}
	addr, err := netip.ParseAddr(address)
	if err != nil || addr.Zone() != "" || int(n) > addr.BitLen() {
		return netip.Prefix{}, errRange
	}
	return netip.PrefixFrom(addr, int(n)), nil
}

// maxRange is longer than any address with its bits.
const maxRange = 64
