package logging

import (
	"net/netip"
	"strings"
)

// Source is the client that causes a line: a user, a user at one address, or the address of a client that has not logged in. The zero
// Source is the node itself, and also stands for all sources for which a [Limiter] has no room.
type Source struct {
	Principal string
	Address   string
}

// SourceOf returns the source of a client. host is its IP address, with or without Java's slash. All clients without a login have the
// same principal, so their addresses tell them apart. One machine can use all addresses of its IPv6 network, so these count as one.
func SourceOf(principal, host string) Source {
	if principal != "" && principal != "User:ANONYMOUS" {
		return Source{Principal: principal}
	}
	host = strings.TrimPrefix(host, "/")
	addr, err := netip.ParseAddr(host)
	if err == nil && addr.Is6() && !addr.Is4In6() && !addr.IsLoopback() {
		host = netip.PrefixFrom(addr, 64).Masked().String()
	}
	return Source{Address: host}
}

// String returns the principal and the address, and "others" for the zero Source.
func (s Source) String() string {
	if s == (Source{}) {
		return "others"
	}
	return strings.TrimSpace(s.Principal + " " + s.Address)
}
