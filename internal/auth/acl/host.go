package acl

import (
	"cmp"
	"errors"
	"net/netip"
	"strconv"
	"strings"
)

// hosts is the set of client addresses that an ACL applies to.
type hosts struct {
	any   bool
	addrs netip.Prefix // the zero value matches no address
}

// hostsOf parses the host of an ACL: "*", an IP address, or a CIDR range (KIP-1276). As in Kafka,
// any other value, such as a host name, matches no client.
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

// ParseRange parses an address range in CIDR notation. As in Kafka, host bits may be set, and
// numbers may have leading zeros.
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

// maxRange is an upper bound for the length of a valid CIDR string.
const maxRange = 64
