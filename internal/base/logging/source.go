package logging

import (
	"net/netip"
	"strings"
)

// Source identifies the client that triggers a log line: a user, a user at one address, or the
// address of a client that has not logged in. The zero Source stands for the node itself. A
// [Limiter] tracks only a limited number of clients, and counts all further clients under the zero
// Source.
type Source struct {
	Principal string
	Address   string
}

// SourceOf returns the Source of a client. host is the client's IP address, optionally with the
// leading slash that Java prints. Anonymous clients all have the same principal, so they are
// identified by address. An IPv6 /64 network counts as one address, because a single machine can
// use all of it.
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
