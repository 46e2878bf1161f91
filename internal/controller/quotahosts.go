package controller

import (
	"context"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// lookupTimeout limits how long a request waits for DNS.
const lookupTimeout = 5 * time.Second

// quotaHosts returns the host names in a quota request, without duplicates.
func quotaHosts(req kmsg.Request) (names []string) {
	alter, ok := req.(*kmsg.AlterClientQuotasRequest)
	if !ok {
		return nil
	}
	seen := map[string]bool{}
	for _, entry := range alter.Entries {
		for _, part := range entry.Entity {
			if part.Type != quotaIP || part.Name == nil || *part.Name == "" || seen[*part.Name] || net.ParseIP(*part.Name) != nil {
				continue
			}
			seen[*part.Name] = true
			names = append(names, *part.Name)
		}
	}
	return names
}

// lookUp returns the set of the given host names that can be resolved.
func lookUp(ctx context.Context, names []string) map[string]bool {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	found := map[string]bool{}
	for _, name := range names {
		if addrs, err := net.DefaultResolver.LookupHost(ctx, name); err == nil && len(addrs) > 0 {
			found[name] = true
		}
	}
	return found
}
